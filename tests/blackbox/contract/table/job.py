"""One cell of the table: a job that pays an invoice of its own, and the operator who looks after it.

Each expectation checks the response and the number of writes that reached the upstream.
"""
import dataclasses
import json
import uuid

from .entrances import Sender, Write

STATUSES = {'body-malformed': 400,
            'key-missing': 400, 'other-caller': 403, 'write-blocked': 403, 'approval-denied': 403,
            'response-not-retained': 410, 'request-differs': 422, 'key-reused': 422, 'business-key-missing': 422,
            'operation-running': 503, 'outcome-unknown': 503, 'approval-pending': 503, 'operation-queued': 503,
            'clock-jumped': 503, 'cap-exceeded': 429, 'cap-amount': 422, 'possible-repeat': 422}
ABSENT = object()


class Job:
    """A request's options are the fields of Sender and Write. Any other sets a field of the body."""

    def __init__(self, entrance, name, task):
        self.entrance, self.name, self.task = entrance, name, task
        self.bank, self.invoice = entrance.banks['default'], f'INV-{uuid.uuid4().hex}'
        self.operate = entrance.operate
        for bank in entrance.banks.values():
            bank.plans.clear()
            bank.writes.clear()

    def writes(self):
        return sum(len(bank.writes) for bank in self.entrance.banks.values())

    def begin(self, **options):
        def take(kind):
            return {each.name: options.pop(each.name) for each in dataclasses.fields(kind) if each.name in options}

        sender, write = Sender(**{'task': self.task, **take(Sender)}), take(Write)
        body = {name: value for name, value in {'invoice': self.invoice, 'amount': 49, **options}.items()
                if value is not ABSENT}
        return self.entrance.begin(sender, Write(**{'name': self.name, 'body': body, **write}))

    def request(self, writes, reads_lists=False, **options):
        """A call that gets only a list of earlier writes is repeated. test_restart and test_reworded test those."""
        before = self.writes()
        response = self.begin(**options)()
        if response.problem == 'possible-repeat' and not response.operation and not reads_lists:
            assert self.writes() == before, response
            response = self.begin(**options)()
        assert self.writes() - before == writes, response
        return response

    def is_sent(self, **options):
        """The sender gets the upstream's own response."""
        response = self.request(1, **options)
        _, plan = self.entrance.banks[options.get('server', 'default')].writes[-1]
        assert (response.body, response.is_error) == (plan.body, plan.status >= 400), response
        assert not response.http or response.http.status == plan.status, response
        return response

    def gets(self, status, content=None, **options):
        self.bank.will(status, content)
        return self.is_sent(**options)

    def is_replayed(self, first, outcome='replayed', **options):
        """The outcome is `reused` for a request with another idempotency key."""
        response = self.request(0, **options)
        assert (response.outcome, response.body, response.is_error) == (outcome, first.body, first.is_error), response
        assert not response.http or response.http.status == first.http.status, response
        return response

    def is_refused(self, problem, *words, **options):
        """The message has these words in this order. None stands for any problem."""
        response = self.request(0, reads_lists=problem == 'possible-repeat', **options)
        assert response.is_error and response.problem and problem in (None, response.problem), response
        if response.http and problem:
            assert response.http.status == STATUSES[problem], response
            assert response.http.status != 503 or response.http.get('Retry-After'), response
        rest = response.text
        for word in words:
            assert word in rest, response.text
            rest = rest.partition(word)[2]
        return response

    def is_another_callers(self, first, **options):
        response = self.is_refused('other-caller', **options)
        assert first.body['id'] not in repr(response)
        return response

    def hold(self, *arguments, **options):
        """Leaves a write in flight. Returns a function that lets it finish, and returns its response."""
        plan = self.bank.will(*arguments, is_held=True)
        read = self.begin(**options)
        plan.wait_entered()
        return lambda: plan.release() or read()

    def show(self, response):
        return json.loads(self.operate('op', 'show', response.operation, '--json'))

    def resolve(self, response, *verdict):
        self.operate('op', 'resolve', response.operation, *verdict, '--why', 'checked')

    def free(self, response):
        self.operate('op', 'repeat', response.operation, '--free-key', '--why', 'checked')

    def approve(self, response):
        self.operate('approve', response.operation, '--yes', '--fingerprint', self.show(response)['fingerprint'])

    def deny(self, response):
        self.operate('deny', response.operation, '--why', 'too much')
