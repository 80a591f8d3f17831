"""Each API's SDK, unchanged, through `serve --profile NAME`. Effects are counted at the API.

The API is a real Gitea, an emulator from the npm package emulate, or a mock from mocks.py. A relay
in front of it loses requests and responses.
"""
import collections
import contextlib
import json
import pathlib
import uuid

import pytest

from harness.gate import Gate
from harness.rules import eventually
from harness.upstream import behaviour, drop
from servers import Gitea, Server, installed

from . import mocks

SET_BY_RELAY = ('connection', 'content-length', 'date', 'transfer-encoding')
TOKEN = 'token-of-alice'

# recovery: `resend` also recovers a lost request at once. Gitea does so after `settle`: ../test_gitea*.py.
# repeat: how a second, intended write differs from a retry. `same` needs no difference at all, and
# with `refused` the SDK has no way to send a key.
Write = collections.namedtuple('Write', 'profile function path recovery repeat')
WRITES = [
    Write('stripe', 'stripe', '/v1/payment_intents', 'resend', 'key'),
    Write('adyen', 'adyen', '/v72/payments', 'resend', 'key'),
    Write('paypal', 'paypal', '/v2/checkout/orders', 'resend', 'key'),
    Write('square', 'square', '/v2/payments', 'confirm', 'key'),
    Write('resend', 'resend', '/emails', 'resend', 'same'),
    Write('zendesk', 'zendesk', '/api/v2/tickets.json', 'resend', 'key'),
    Write('github', 'githubIssue', '/repos/alice/shop/issues', 'confirm', 'key'),
    Write('github', 'githubComment', '/repos/alice/shop/issues/1/comments', 'confirm', 'same'),
    Write('github', 'githubPull', '/repos/alice/shop/pulls', 'confirm', 'key'),
    Write('gitea', 'giteaIssue', '/api/v1/repos/alice/shop/issues', 'confirm', 'key'),
    Write('gitea', 'giteaComment', '/api/v1/repos/alice/shop/issues/1/comments', 'confirm', 'same'),
    Write('gitlab', 'gitlabIssue', '/api/v4/projects/alice%2Fshop/issues', 'confirm', 'refused'),
    Write('gitlab', 'gitlabIssueNote', '/api/v4/projects/alice%2Fshop/issues/1/notes', 'confirm', 'same'),
    Write('gitlab', 'gitlabMergeRequestNote', '/api/v4/projects/alice%2Fshop/merge_requests/1/notes', 'confirm',
          'same'),
    Write('slack', 'slack', '/api/chat.postMessage', 'confirm', 'same'),
    Write('jira', 'jira', '/rest/api/3/issue', 'confirm', 'refused'),
    Write('linear', 'linearIssue', '/graphql', 'confirm', 'refused'),
    Write('linear', 'linearComment', '/graphql', 'confirm', 'same'),
]
MOCKS = {mock.__name__.lower(): mock for mock in mocks.Mock.__subclasses__()}
NEEDS_KEY = ('stripe', 'square')  # their SDKs always send one


class Emulator(Server):
    token = TOKEN

    def __init__(self, service):
        self.service = service

    def start(self):
        self.spawn(installed('node'), pathlib.Path(__file__).with_name('emulator.mjs'), self.service, str(self.port),
                   env={'HOME': str(self.directory), 'DO_NOT_TRACK': '1'})


class Proxied:
    """A running server with the interface of a mock. Its effects are what its own list shows."""

    def __init__(self, server, path):
        self.server, self.path, self.before = server, path, []
        self.before = self.ids()

    def __call__(self, exchange):
        request = exchange.request
        response = self.server.request(request.method, request.target, request.headers, request.body)
        exchange.answer(response.status, [line for line in response.headers if line[0].lower() not in SET_BY_RELAY],
                        response.body)

    def ids(self):
        listed = call(self.server, 'GET', self.path)
        listed = listed['data'] if isinstance(listed, dict) else listed
        return [each['id'] for each in listed if each['id'] not in self.before]


def call(server, method, path, body=None):
    headers = {'Authorization': f'Bearer {server.token}', 'Content-Type': 'application/json'}
    response = server.request(method, path, headers, body and json.dumps(body).encode())
    assert response.status in (200, 201), response
    return response.json()


@pytest.fixture(scope='module')
def server_of():
    """The server for a profile that has no mock, started on first use."""
    servers = {}
    with contextlib.ExitStack() as cleanup:
        def server_of(profile):
            if profile not in servers:
                server = cleanup.enter_context(Gitea('http://gitea.test') if profile == 'gitea' else Emulator(profile))
                if profile == 'gitea':
                    call(server, 'POST', '/api/v1/user/repos', {'name': 'shop'})
                if profile != 'resend':
                    prefix = '/api/v1' if profile == 'gitea' else ''
                    call(server, 'POST', f'{prefix}/repos/alice/shop/issues', {'title': 'First'})
                servers[profile] = server
            return servers[profile]
        yield server_of


@pytest.fixture(params=WRITES, ids=lambda write: write.function)
def write(request):
    return request.param


@pytest.fixture
def api(write, upstream, server_of):
    api = MOCKS[write.profile]() if write.profile in MOCKS else Proxied(server_of(write.profile), write.path)
    upstream.default = behaviour(api)
    return api


@pytest.fixture
def send(write, api, upstream, driver, tmp_path):
    """send(key) starts the SDK call, whose value is the resource's ID."""
    gateway = Gate(tmp_path, upstream, options=['--profile', write.profile]).start()
    token = api.server.token if isinstance(api, Proxied) else TOKEN
    default_key = uuid.uuid4().hex if write.profile in NEEDS_KEY else None
    yield lambda key=default_key: driver.call('../profiles/clients/writes', write.function, gateway, token, key)
    gateway.stop()


class Unanswered:
    """An exchange whose response is thrown away."""

    def __init__(self, exchange):
        self.request = exchange.request

    def answer(self, *_, **__):
        pass


def lose_response(api):
    def act(exchange):
        api(Unanswered(exchange))
        exchange.close()
    return behaviour(act)


def retry_until_success(send):
    """Calls again after an error, as an application or an agent would."""
    return eventually(lambda: send().result().get('value'), what='a successful call')


def test_a_lost_response_is_recovered(write, api, upstream, send):
    upstream.plan(write.path, lose_response(api))
    assert [retry_until_success(send)] == api.ids()


def test_a_lost_request_is_resent_only_where_that_is_safe(write, api, upstream, send):
    upstream.plan(write.path, drop(works=False))
    if write.recovery == 'resend':
        assert [retry_until_success(send)] == api.ids()
    else:
        assert send().error() and send().error()
        assert api.ids() == []


def test_an_intended_repeat_runs_and_a_retry_does_not(write, api, send):
    if write.repeat == 'same':
        made = [send().value(), send().value()]
    elif write.repeat == 'key':
        made = [send('first').value()]
        assert send('first').value() == made[0]
        made.append(send('second').value())
    else:
        made = [send().value()]
        assert send().error()
    assert sorted(made) == sorted(api.ids())
