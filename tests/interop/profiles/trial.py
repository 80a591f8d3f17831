"""One run of a script, directly or through the gateway, with an account of its own."""
import dataclasses
import itertools
import threading
import time
import uuid

from harness.waiting import WAIT_SECONDS

ATTEMPTS = 3
POLL_SECONDS = 0.5
OF_ONE_REQUEST = ('host', 'via', 'content-length', 'transfer-encoding', 'idempotency-key', 'paypal-request-id')


@dataclasses.dataclass
class Step:
    """One write of a script, with its retries."""
    text: str
    errors: list = dataclasses.field(default_factory=list)
    result: dict | None = None


class Trial:
    calling = threading.Lock()  # the driver has one pipe

    def __init__(self, write, api, relay, gateway, driver):
        """Without a gateway, it is the direct run."""
        self.write, self.api, self.gateway, self.driver = write, api, gateway, driver
        self.account = relay.open_account(api)
        self.direct, self.usual = relay, gateway or relay
        self.arguments = {'text': write.texts[0], **api.prepare(write, self.account.name)}
        self.tokens = (f'{self.account.name}-{number}' for number in itertools.count())
        self.steps, self.observations, self.started = [], [], time.monotonic()
        self.restart()
        self.draw_key()

    def restart(self):
        """A new process, which has another access token for the same account."""
        self.token = next(self.tokens)

    def draw_key(self):
        """For the next logical operation, if the client uses keys."""
        self.arguments['key'] = self.write.key and self.write.key.format(uuid=uuid.uuid4(), number=len(self.steps))

    def once(self, **options):
        self.retry(attempts=1, **options)

    def retry(self, attempts=ATTEMPTS, is_patient=False, function=None, via=None, **arguments):
        """Calls again after an error, as an agent does. A patient client waits until the gateway has recovered."""
        arguments = {**self.arguments, **arguments}
        step = Step(arguments['text'])
        self.steps.append(step)
        deadline = time.monotonic() + (WAIT_SECONDS if is_patient and self.gateway else 0)
        while True:
            outcome = self.call(function or self.write.function, via, arguments).result()
            if 'value' in outcome:
                step.result = outcome['value']
                return
            step.errors.append(f'{outcome["error"]["status"]} {outcome["error"]["message"]}'[:240])
            if len(step.errors) >= attempts:
                if time.monotonic() >= deadline:
                    return
                time.sleep(POLL_SECONDS)

    def read(self, function, via=None):
        return self.call(function, via, self.arguments).value()

    def call(self, function, via, arguments):
        client = f'../profiles/clients/{self.write.profile}'
        with self.calling:
            return self.driver.call(client, function, via or self.usual, self.token, arguments)

    def observe(self, name, value):
        """Something that must be the same in both runs."""
        self.observations.append((name, value))

    def operations(self):
        """The gateway's records for the client that met a fault there."""
        request = self.account.faulted
        if not request or not request.get('Via'):
            return []
        headers = [(name, value) for name, value in request.headers if name.lower() not in OF_ONE_REQUEST]
        listed = self.gateway.get('/.counterfoil/operations', headers=headers).json()
        assert listed['operations'] and 'withheld' not in listed, listed
        return listed['operations']

    def wait_for_background(self):
        """Until the gateway has probed or resent, once, each operation that it has scheduled."""
        tries = {each['id']: each['tries'] for each in self.operations() if each['due'] or each['state'] == 'running'}
        deadline = time.monotonic() + WAIT_SECONDS + 2 * (time.monotonic() - self.started)  # its pauses grow with age
        while tries and any(each['state'] == 'running' or (each['due'] and each['tries'] == tries.get(each['id']))
                            for each in self.operations()):
            assert time.monotonic() < deadline, f'still scheduled: {self.operations()}'
            time.sleep(POLL_SECONDS)

    def __str__(self):
        steps = [f'  {step.result}, after {len(step.errors)} errors: {list(dict.fromkeys(step.errors))}'
                 for step in self.steps]
        return '\n'.join([f'effects {self.api.effects}, observed {self.observations}', *steps,
                          *(f'    {line}' for line in self.account.log[:12])])
