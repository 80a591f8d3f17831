"""A shop whose search the test turns on and off, for writes that the gateway sends by itself."""
import json
import urllib.parse

from harness.gate import config
from harness.rules import op
from harness.waiting import eventually

LOST = 0  # in place of a status: the connection closes without a response
PROBE = {'get': '/found/{case}?item={item}', 'found': {'status': 200}, 'absent': {'status': 404},
         'settle': '1ms', 'every': '100ms'}
FIELDS = {'item': {'type': 'string', 'required': True}, 'currency': {'type': 'string', 'required': True},
          'amount': {'type': 'money', 'currency': 'currency', 'unit': 'minor', 'required': True}}


def file(upstream, actions, pause=False, **settings):
    """Each action has a business key and a probe, unless it sets them to None."""
    def action(name, rules):
        rules = {'route': f'POST /{name}/{{case}}', 'fields': FIELDS, 'unique': {'by': ['item']}, 'probe': PROBE,
                 **rules}
        return {key: value for key, value in rules.items() if value is not None}

    return config({'url': upstream.url, **({} if pause else {'pause': False})}, version=2, undeclared='deny',
                  actions={name: action(name, rules) for name, rules in actions.items()},
                  **{'outbox': {'first_pause': '100ms', 'max_pause': '200ms', 'attempts': 3}, **settings})


class Shop:
    """The writes of one test. `events` has each write's status and each search's verdict, in order."""

    def __init__(self, gate, upstream, number):
        self.gate, self.upstream, self.number = gate, upstream, number
        self.key = gate.key(f'shop-{number}', 'bot')['key']
        self.path, self.plans, self.made, self.events = None, [], [], []
        self.search_status = 503  # None: the search works
        upstream.always(f'/found/{number}', self.behaviour(self.search))

    @staticmethod
    def behaviour(method):
        def act(exchange):
            method(exchange)

        act.works = act.at_head = False
        return act

    def plan(self, action, *plans):
        """A plan is a status, or a dict with `status` and any of `works`, `headers`, `body` and `hold`."""
        self.path, self.plans = f'/{action}/{self.number}', list(plans)
        self.upstream.always(self.path, self.behaviour(self.write))

    def write(self, exchange):
        plan = self.plans.pop(0) if self.plans else 201
        plan = plan if isinstance(plan, dict) else {'status': plan}
        self.events.append(plan['status'])
        if 'hold' in plan:
            plan['hold'].entered.set()
            plan['hold'].released.wait(60)
        if plan.get('works', plan['status'] in (201, 202)):
            self.made.append(exchange.request.json())
        if plan['status'] == LOST:
            return exchange.close()
        body = plan.get('body', {'id': f'{self.number}-{len(self.made)}', 'status': plan['status']})
        exchange.answer(plan['status'], [('Content-Type', 'application/json'), *plan.get('headers', ())],
                        json.dumps(body).encode())

    def search(self, exchange):
        item = urllib.parse.parse_qs(urllib.parse.urlsplit(exchange.request.target).query)['item'][0]
        hits = [each for each in self.made if item in (each['item'], each.get('marker'))]
        status = self.search_status or (200 if hits else 404)
        self.events.append({200: 'found', 404: 'absent'}.get(status, 'doubt'))
        body = json.dumps(hits[0] if hits else {})
        # With a Date, the response would look stale to a gateway whose clock the test has moved.
        exchange.send(f'HTTP/1.1 {status} X\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n'
                      f'{body}'.encode())

    def reload(self, actions):
        since = len(self.gate.log_lines())
        self.gate.reload(json.dumps(file(self.upstream, actions)))
        self.gate.wait_log('"reloaded"', since)

    def open_search(self):
        self.search_status = None

    @property
    def statuses(self):
        return [event for event in self.events if isinstance(event, int)]

    def send(self, item='A', token='old', key=None, headers=(), **fields):
        return self.gate.post(self.path, key, json={'item': item, 'amount': 49, 'currency': 'EUR', **fields},
                              headers=[('Counterfoil-Key', self.key), ('Authorization', f'Bearer {token}'), *headers])

    def show(self, response):
        return self.gate.operator(f'/api/operations/{response.operation}').json()

    def wait(self, response, **expected):
        """None stands for a member that is missing."""
        eventually(lambda: expected.items() <= (dict.fromkeys(expected) | self.show(response)).items())

    def operate(self, verb, response, *options):
        return op(self.gate, verb, response.operation, *options, '--why', 'checked')

    def is_listed(self, response):
        listed = self.gate.operator('/api/operations?needs_operator=true').json()['operations']
        return response.operation in [each['id'] for each in listed]

    def warnings(self, response):
        return [line.get('why') for line in self.gate.log_lines()
                if line.get('event') == 'operation-needs-operator' and line['operation'] == response.operation]
