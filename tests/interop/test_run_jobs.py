"""Jobs that use real SDKs are killed and restarted. Directly they repeat writes or fail; under `run` they do neither.

COUNTERFOIL_KILL_SEEDS=10 runs ten histories of the billing job instead of one.
"""
import collections
import contextlib
import os
import pathlib

import pytest

from harness.restarts import Restarts
from harness.run import Shell
from profiles.apis.base import Reply, parameters_of, route
from profiles.apis.github import REPOSITORY, GitHub, invalid
from profiles.apis.stripe import Stripe
from servers import installed

with_seeds = pytest.mark.parametrize('seed', range(int(os.environ.get('COUNTERFOIL_KILL_SEEDS', '1'))))


def once_in_a_task(route, *fields):
    return {'route': route, 'unique': {'per': 'task', **({'by': fields} if fields else {})}}


BILLING = {
    'customers.create': once_in_a_task('POST /v1/customers', 'name'),
    'items.create': once_in_a_task('POST /v1/invoiceitems', 'customer', 'description'),
    'invoices.create': once_in_a_task('POST /v1/invoices', 'customer'),
    'invoices.pay': once_in_a_task('POST /v1/invoices/{invoice}/pay'),
    'charges.create': once_in_a_task('POST /v1/charges', 'customer'),
    'payment_intents.create': once_in_a_task('POST /v1/payment_intents', 'customer'),
}
RELEASE = {
    'releases.create': {'unique': {'per': 'task', 'by': ['tag_name']}},
    # GitHub rejects a second asset of one name, so an unknown upload need not hold its retry.
    'assets.upload': {'route': 'POST /repos/{owner}/{repo}/releases/{id}/assets',
                      'unique': {'per': 'content', 'for': '1h', 'hold': '0s'}},
}


@pytest.fixture
def serve(tmp_path):
    with contextlib.ExitStack() as stack:
        shell = Shell(tmp_path)
        stack.callback(shell.stop)
        shell.variables.update(LANGSMITH_TRACING='false', DO_NOT_TRACK='1')

        def start(api):
            def respond(request):
                reply = api.respond(request)
                return reply.status, reply.body

            server = Restarts(shell, respond)
            stack.callback(server.stop)
            return server
        yield start


def declare(server, actions, **upstream):
    """Each start of a job has a new access token."""
    upstreams = {'default': {'url': server.url, 'same_user': True, **upstream}}
    return '--task', 'acme/job-1', *server.shell.configure(version=2, upstreams=upstreams, actions=actions)


def job(name, server, *arguments):
    return [installed('node'), pathlib.Path(__file__).with_name('jobs') / f'{name}.mjs', server.url, *arguments]


class Billing(Stripe):
    """The card of every twentieth customer is declined, for as long as `declined` has it."""

    def __init__(self):
        super().__init__()
        self.declined, self.payments = set(), []

    @route('POST /v1/(customers|invoiceitems|invoices)')
    def create_record(self, request, kind):
        record = self.create(kind, **parameters_of(request))
        if kind == 'customers' and int(record['name']) % 20 == 0:
            self.declined.add(record['id'])
        return Reply(200, record)

    @route('POST /v1/(?:payment_intents|charges)')
    def create_payment(self, request):
        return self.collect({**self.stamp(next(self.numbers)), **parameters_of(request)})

    @route(r'POST /v1/invoices/(\w+)/pay')
    def pay_invoice(self, request, invoice):
        return self.collect(next(each for each in self.lists['invoices'] if each['id'] == invoice))

    def collect(self, payment):
        if payment['customer'] in self.declined:
            return self.REFUSALS['declined']
        self.payments.append((payment['customer'], payment['id']))
        return Reply(200, payment)


def test_billing_directly_charges_customers_again(serve):
    server = serve(stripe := Billing())
    server.kills = {10: 'job'}
    assert len(server.finish([], job('billing', server, 5, 'Seat'))) == 4
    assert len(stripe.payments) == 6


@with_seeds
def test_billing_charges_each_of_200_customers_once(serve, seed):
    server = serve(stripe := Billing())
    check_billing(server, stripe, seed, declare(server, BILLING, profile='stripe'), 'Second seat')


def check_billing(server, stripe, seed, options, second_item):
    server.plan_kills(seed, 600, ['job', 'gateway', 'both', 'both request'])
    server.kills[5] = 'both request'  # the first payment, which is declined when it is resent
    arguments = options, job('billing', server, 200, second_item)
    assert len(server.finish(*arguments)) == len(stripe.payments) == 190
    stripe.declined.clear()
    assert server.finish(*arguments) == dict(stripe.payments) and len(stripe.payments) == 200
    assert [customer['name'] for customer in stripe.lists['customers']] == [str(number) for number in range(200)]
    for kind, each in ('invoiceitems', 2), ('invoices', 1):
        assert list(collections.Counter(item['customer'] for item in stripe.lists[kind]).values()) == [each] * 67


class Releases(GitHub):
    """https://docs.github.com/rest/releases/assets: a second asset of one name gets 422."""
    url = ''

    def stamp(self, number):
        upload_url = f'{self.url}{REPOSITORY}/releases/{number}/assets{{?name,label}}'
        return {**super().stamp(number), 'upload_url': upload_url}

    @route(rf'POST {REPOSITORY}/releases/\d+/assets')
    def upload(self, request):
        name = request.target.partition('?name=')[2].rstrip('&')
        if any(asset['name'] == name for asset in self.lists['assets']):
            return invalid(code='already_exists', field='name')
        return Reply(201, self.create('assets', name=name, size=request.length))

    @route(rf'PATCH {REPOSITORY}/releases/\d+')
    def publish(self, request):
        return Reply(200, {'draft': self.assign('draft', request.json()['draft'])})


def test_release_directly_cannot_be_restarted(serve):
    server = serve(github := Releases())
    github.url, server.kills = server.url, {3: 'job'}
    server.attempt([], job('release', server))
    [restart] = server.attempt([], job('release', server))
    assert restart.returncode == 1 and 'already_exists' in restart.stderr and not github.values


def test_release_is_published_with_each_asset(serve):
    server = serve(github := Releases())
    check_release(server, github, declare(server, RELEASE, profile='github'))


def check_release(server, github, options):
    github.url, server.kills = server.url, {1: 'both', 3: 'job', 4: 'both request'}
    assets = server.finish(options, job('release', server))
    assert assets == {asset['name']: asset['id'] for asset in github.lists['assets']}
    assert [asset['size'] for asset in github.lists['assets']] == [200_000] * 3
    assert len(github.lists['releases']) == 1 and github.values == {'draft': False}


class Tickets(list):
    def respond(self, request):
        self.append(request.json()['title'])
        return Reply(201, {'id': len(self)})


@pytest.mark.parametrize('is_protected, repeated', [(False, ['repair 1', 'repair 2']), (True, [])],
                         ids=['directly', 'task'])
def test_graph_resumes_from_its_checkpoint(serve, is_protected, repeated):
    server = serve(tickets := Tickets())
    options = is_protected and declare(server, {'tickets': once_in_a_task('POST /tickets', 'title')})
    check_graph(server, tickets, options, repeated)


def check_graph(server, tickets, options, repeated):
    server.kills = {4: 'job'}
    ids = server.finish(options, job('graph', server))
    titles = [f'{node} {number}' for node in ('triage', 'repair', 'notify') for number in (1, 2)]
    assert [tickets[each - 1] for each in ids] == titles
    assert sorted(tickets) == sorted(titles + repeated)
