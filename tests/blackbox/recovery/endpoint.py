"""One action of the gateway under test, with the upstream paths that it writes to and reads from."""
import json

from harness.people import Person
from harness.rules import MEDIA, notes
from harness.upstream import answer, drop
from harness.waiting import eventually

# The backoff must be able to outgrow a slow commit, or a waiting caller never sees the operation queued.
OUTBOX = {'first_pause': '10ms', 'max_pause': '5s', 'attempts': 2}


def reply(status, value=None, headers=None, works=False):
    return answer(status, headers=[*MEDIA, *(headers or {}).items()], body=json.dumps(value).encode(), works=works)


def search(**more):
    return {'get': '/find/{n}?q={name}', 'found': {'status': 200, 'at': '/data/0', 'as': 201},
            'absent': {'status': 200, 'empty': '/data'}, **more}


def probe(**more):
    return search(**{'settle': '20ms', 'every': '100ms', **more})


def declare(**actions):
    return {f'{name}.create': {'route': f'POST /{name}/{{n}}', 'unknown_fields': 'keep',
                               'fields': {'name': {'type': 'string', 'required': True}}, **rules}
            for name, rules in actions.items()}


class Endpoint:
    def __init__(self, gate, upstream, name, number, token, account):
        self.gate, self.upstream, self.token, self.account = gate, upstream, token, account
        self.path, self.find, self.job = f'/{name}/{number}', f'/find/{number}', f'/jobs/{number}'
        self.body = {'name': 'Pump leaks'}

    def plan(self, *behaviours):
        self.upstream.plan(self.path, *behaviours)

    def post(self, key='', **options):
        return self.gate.post(self.path, self.token + key, account=self.account, json=self.body, **options)

    def lose(self, key='', works=True):
        self.plan(drop(works))
        return self.post(key)

    def approve(self, response):
        assert Person(self.gate).approve(response.operation).status == 200

    def finds(self, *hits, headers=None, **more):
        self.upstream.always(self.find, reply(200, {'data': hits, **more}, headers))

    def wait(self, response, state, headers=()):
        return self.gate.wait_state(response.operation, state, account=self.account, headers=headers, seconds=30)

    def until(self, response, condition):
        def look():
            document = self.gate.operation(response.operation, self.account)
            return condition(document) and document
        return eventually(look)

    def noted(self, response, text):
        """The operation, once its reason or history mentions `text`."""
        return self.until(response, lambda document: text in str([document['reason'], *notes(document)]))

    @property
    def effects(self):
        return self.upstream.effects(self.path)
