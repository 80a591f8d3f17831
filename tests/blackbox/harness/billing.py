"""A billing job with every kind of business key, for tests of what operators see."""
from .gate import config
from .people import Person
from .upstream import answer
from .waiting import eventually

BY_INVOICE = {'by': ['invoice']}
ACTIONS = {
    'payments': {'route': 'POST /payments', 'unique': BY_INVOICE, 'response': {'reference': '/id'}},
    'payouts': {'route': 'POST /payouts', 'unique': BY_INVOICE, 'approval': {'when': 'always'}},
    'refunds': {'route': 'POST /orders/{order}/refunds', 'unique': {'by': ['item', 'password']}},
    'reports': {'route': 'POST /reports', 'unique': {'per': 'task'}, 'approval': {'when': 'always'}},
    'reminders': {'route': 'POST /reminders', 'unique': {'per': 'task', 'by': ['to']}},
    'transfers': {'route': 'POST /transfers', 'unique': {'per': 'content'}},
    'orders': {'route': 'POST /orders', 'unique': {'by': ['header:Idempotency-Key']}},
    'tickets': {'route': 'POST /tickets'},
}


def settings(upstream, **actions):
    return config(upstream, version=2, undeclared='record', actions=ACTIONS | actions)


class Billing:
    def __init__(self, gate, upstream, account='acme'):
        self.gate, self.upstream = gate, upstream
        self.headers = {'Counterfoil-Key': gate.key(account, 'billing')['key'], 'Prefer': 'wait=0'}

    def send(self, path, token=None, task=None, **body):
        headers = self.headers | ({'Counterfoil-Task': task} if task else {})
        return self.gate.post(path, token, json=body, headers=headers)

    def pay(self, invoice, amount=49, status=None):
        if status:
            self.upstream.plan('/payments', answer(status))
        return self.send('/payments', invoice=invoice, amount=amount)

    def shown(self, id, refused=0):
        """The operation, once that many refusals have reached the store."""
        def look():
            operation = self.gate.operator(f'/api/operations/{id}').json()
            return operation['refused'] == refused and operation
        return eventually(look)

    def write_every_kind(self):
        """Returns the operations' IDs, by what tells each business key apart."""
        ids = {f'INV-{status}': self.pay(f'INV-{status}', status=status).operation for status in (201, 402, 429, 502)}
        ids['OUT-1'] = self.send('/payouts', invoice='OUT-1', amount=900).operation
        ids['OUT-2'] = self.send('/payouts', invoice='OUT-2', amount=9000).operation
        ids['/orders/7/refunds'] = self.send('/orders/7/refunds', item='lamp', password='hunter2').operation
        ids['close-may'] = self.send('/reports', task='close-may', month=5).operation
        ids['bob@shop.example'] = self.send('/reminders', task='dunning', to='bob@shop.example').operation
        ids['order-7'] = self.send('/orders', 'order-7').operation
        ids['content'] = self.send('/transfers', amount=5).operation
        for key in 'OUT-2', 'close-may':
            assert Person(self.gate).deny(ids[key]).status == 200
        return ids
