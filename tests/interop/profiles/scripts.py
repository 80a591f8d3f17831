"""What a client does, and which faults it meets. Each script runs twice: directly and through the gateway."""
import dataclasses
import functools
from collections.abc import Callable

from .relay import LOST_REQUEST, LOST_RESPONSE

CROWD = 120  # more than any API's page


@dataclasses.dataclass(frozen=True)
class Script:
    name: str
    run: Callable
    intended: int = 1  # the effects that the client wants
    loss: str | None = None  # what is lost between the gateway and the API
    is_plain_retry: bool = False  # the same process retries through the gateway, so a profile's recovery applies
    is_repeat: bool = False  # the client wants an identical write twice


def script(**properties):
    return lambda run: Script(run.__name__.replace('_', '-'), run, **properties)


@script()
def no_fault(trial):
    trial.once()


@script(intended=2, is_repeat=True)
def intended_repeat(trial):
    trial.once()
    trial.draw_key()
    trial.once()


def lost(loss):
    def run(trial):
        with trial.account.failing(loss):
            trial.retry(is_patient=loss in trial.write.recovers)
    return Script(loss, run, loss=loss, is_plain_retry=True)


@script(loss=LOST_RESPONSE, is_plain_retry=True)
def lost_response_in_a_busy_list(trial):
    """Others write a page and more before the gateway can look."""
    def crowd_out(request):
        trial.api.respond(request)
        trial.api.crowd(CROWD)

    with trial.account.failing(crowd_out):
        trial.retry(is_patient=True)


def restart(loss):
    """The process dies during the write, and its successor makes it again with a new access token."""
    def run(trial):
        with trial.account.failing(loss):
            trial.once()
        trial.restart()
        trial.retry()
    return Script(f'restart-after-{loss}', run, loss=loss)


@script()
def restart_after_an_outage(trial):
    """The SDK's own retries are lost too, and the next call has a new key."""
    with trial.account.failing(LOST_REQUEST, is_lasting=True):
        trial.once()
    trial.restart()
    trial.retry()


@script()
def rollout(trial):
    """The first attempt is direct, and the retry goes through the gateway."""
    with trial.account.failing(LOST_RESPONSE):
        trial.once(via=trial.direct)
    trial.retry()


def rollback(loss):
    """The first attempt goes through the gateway, and the retry is direct."""
    def run(trial):
        with trial.account.failing(loss):
            trial.once()
        trial.retry(via=trial.direct)
    return Script(f'rollback-after-{loss}', run, loss=loss)


def rejecting(trial, form):
    return trial.account.failing(functools.partial(trial.api.reject, form=form))


def rate_limit(name):
    def run(trial):
        with rejecting(trial, trial.api.RATE_LIMITS[name]):
            trial.retry()
    return Script(f'rate-limit-{name}', run)


def refusal(name):
    """The cause of a refusal is fixed, and the client tries the same write again, with a new key."""
    def run(trial):
        with rejecting(trial, trial.api.REFUSALS[name]):
            trial.once()
        trial.observe('the refusal reached the client', trial.steps[0].result is None)
        trial.observe('it is recorded as completed', any(each['state'] == 'completed' for each in trial.operations()))
        trial.draw_key()
        trial.once()
    return Script(f'refusal-{name}', run)


# For APIs with idempotency keys.

def refusal_with_one_key(name, is_corrected=False):
    """The API has not stored the key, so the client keeps it."""
    def run(trial):
        with rejecting(trial, trial.api.REFUSALS[name]):
            trial.once()
        trial.once(text=trial.write.texts[is_corrected])
    return Script(f'refusal-{name}-with-one-key', run)


@script()
def key_with_other_parameters(trial):
    trial.once()
    trial.once(text=trial.write.texts[1])
    trial.once()


@script()
def key_in_use(trial):
    """Another client's request with the key is still running at the API."""
    trial.api.is_processing = True
    with trial.account.failing(LOST_RESPONSE):
        trial.once(via=trial.direct)
    trial.once()
    trial.api.is_processing = False
    trial.retry()


@script(intended=2)
def recreate_after_lost_delete(trial):
    with trial.account.failing(LOST_RESPONSE):
        trial.once()
    trial.once(function='createCoupon')


# For edits.

@script(intended=3)
def edit_and_change_back(trial):
    for index in 0, 1, 0:
        trial.once(text=trial.write.texts[index])


@script()
def abandoned_edit(trial):
    """The client gives up on an edit and makes another, which a late resend would overwrite."""
    with trial.account.failing(LOST_REQUEST, is_lasting=True):
        trial.once()
    trial.once(text=trial.write.texts[1])


# For markers.

@script()
def write_unless_listed(trial):
    """Three runs of a script that looks for its exact text first, in a list that grows long enough to be compressed."""
    for run in range(3):
        if trial.arguments['text'] not in trial.read(f'{trial.write.function}List'):
            trial.once()
        if run == 1 and trial.api.FILLER:
            trial.api.crowd(CROWD)
    trial.observe('writes', len(trial.steps))


def stored(reader):
    """What the API has stored, read past the gateway."""
    def run(trial):
        trial.once()
        trial.observe(reader, trial.read(reader, via=trial.direct))
    return Script(f'stored-{reader}', run)
