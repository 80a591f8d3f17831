"""The table's rows and their steps. A step is a function of a Site."""
import dataclasses
import json

from harness.named_site import ACTION, UPSTREAM
from harness.upstream import answer, delayed, drop
from harness.waiting import eventually

ROWS = []
JSON = ('Content-Type', 'application/json')
WAIT = {'Prefer': 'wait=20'}


@dataclasses.dataclass
class Row:
    """With `value`, the last step returns `gives`. With `other`, or without the setting, it does not."""

    setting: str
    value: object
    beside: dict
    steps: tuple
    gives: object = True
    other: object = None
    api: str = 'http'               # or 'tls', 'mutual' or 'tool'
    is_late: bool = False           # the last step is repeated until it gives that
    says: str = ''                  # `config check` says this, in place of any effect
    says_at: tuple = ()             # only at these entrances
    not_at: tuple = ()              # entrances that such a request does not use

    def edits(self, value):
        return self.beside | {self.setting: value}


def rows_of(prefix, rows=ROWS):
    def add(setting, value, beside, *steps, **more):
        beside = {path[1:] if path.startswith('/') else ACTION + path: each for path, each in beside.items()}
        rows.append(Row(prefix + setting, value, beside, steps, **more))
    return add


# In `beside`, a path is within the action, unless it starts with a slash.
action, upstream = rows_of(ACTION), rows_of(UPSTREAM)
U = '/' + UPSTREAM


def pay(*arguments, **options):
    return lambda site: site.pay(*arguments, **options)


def call(**options):
    return lambda site: site.call(**options)


def respond(body, status, headers):
    return answer(status, [JSON, *dict(headers).items()], json.dumps(body).encode())


def reply(body, status=200, headers=(), path='/pay'):
    return lambda site: site.api.plan(path, respond(body, status, headers))


def finds(body, status=200, headers=()):
    return lambda site: site.api.always('/find', respond(body, status, headers))


def stalls(path, body, status=200):
    """Responds before any default timeout. The control does not wait long for that."""
    return lambda site: site.api.always(path, delayed(.2 if site.is_control else 8, respond(body, status, ())))


def lose(route='POST /pay', **options):
    def step(site):
        site.api.plan(route.split()[1].partition('?')[0], drop())
        site.pay(route, **options)
    return step


def wait(seconds):
    return lambda site: site.clock.advance_stored(seconds)


def other_job(site):
    site.next_attempt(f'job-{site.attempt}-b')


def until(step, value=True):
    return lambda site: eventually(lambda: step(site) == value)


def status(site):
    return site.response.status


def body(site):
    return site.response.json()


def writes(site):
    return len(site.writes())


def operation(site):
    return site.operate('op', 'show', site.operation)


def state(site):
    return operation(site)['state']


def shown(text):
    return lambda site: text in json.dumps(operation(site))


def sent(text, path='/pay'):
    """Is the text in any request to that path?"""
    return lambda site: any(text.encode() in each.head + each.body for each in site.api.seen(path))


def searches(count):
    return lambda site: len(site.api.seen('/find')) >= count
