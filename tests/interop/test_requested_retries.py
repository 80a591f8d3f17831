"""Real clients whose servers ask for a retry get the same result directly and through the gateway."""
import contextlib
import pathlib
import subprocess

import pytest

from harness.client import Connection
from harness.rules import ruled
from harness.upstream import Upstream, answer
from servers import installed, stop_process
from vendors import Aws


class Server:
    """refusing_server.mjs, which admits one origin."""

    def __init__(self, origin):
        script = pathlib.Path(__file__).with_name('refusing_server.mjs')
        self.process = subprocess.Popen([installed('node'), script, origin], stdout=subprocess.PIPE,
                                        env={'DO_NOT_TRACK': '1'})
        self.port = int(self.process.stdout.readline())
        self.url = f'http://127.0.0.1:{self.port}'

    def effects(self):
        with Connection(self.port) as connection:
            return connection.request('GET', '/effects').json()


@pytest.fixture
def pair(start_gateway):
    """pair() starts two equal servers, and returns the first, the second and the second's gateway."""
    with contextlib.ExitStack() as cleanup:
        def start(origin='none', **settings):
            direct, behind = Server(origin), Server(origin)
            for each in (direct, behind):
                cleanup.callback(stop_process, each.process)
            return direct, behind, start_gateway(ruled(behind, {}, undeclared='keyed', **settings))
        yield start


@pytest.fixture
def call(driver):
    return lambda target, method, *args: driver.call('retrying', method, target, None, *args).value()


@pytest.mark.parametrize('writes, settings', [
    ([('followWithFetch',), ('followWithAxios',), ('renewCsrf', False), ('renewCsrf', True), ('mutate',)], {}),
    ([('mutate',)], {'graphql': ['/graphql']})], ids=['default', 'graphql-route'])
def test_the_requested_retry_executes_once(pair, call, writes, settings):
    # Shows followed redirects, a renewed CSRF token and a persisted query, and that starting again executes nothing.
    direct, behind, gateway = pair(**settings)
    for count, (method, *args) in enumerate(writes, 1):
        expected = call(direct, method, f'key-{count}', *args)
        assert [call(gateway, method, f'key-{count}', *args) for _ in range(2)] == [expected] * 2, method
        assert direct.effects() == behind.effects() == count, method


def test_soap_results_and_faults(pair, call):
    # Shows that the library reads the upstream's faults and the gateway's, in both versions.
    direct, behind, gateway = pair()
    for version in (11, 12):
        for amount in (5, -5):
            arguments = ('callSoap', f'key-{version}-{amount}', version, amount)
            expected = call(direct, *arguments)
            assert ('negative amount' in str(expected)) == (amount < 0)
            assert [call(gateway, *arguments) for _ in range(2)] == [expected] * 2
        conflict = call(gateway, 'callSoap', f'key-{version}-5', version, 6)
        assert conflict['status'] == 422 and 'key-reused' in str(conflict['fault'])
    assert direct.effects() == behind.effects() == 2


@pytest.mark.parametrize('settings', [{}, Aws.settings], ids=['default', 'stable-account'])
@pytest.mark.parametrize('body, headers', [
    (b'{"__type": "com.amazonaws.dynamodb.v20120810#ProvisionedThroughputExceededException"}', []),
    (b'{}', [('x-amzn-ErrorType', 'ThrottlingException')])], ids=['body', 'header'])
def test_aws_throttling(driver, start_gateway, upstream, settings, body, headers):
    # Shows that the SDK's second attempt succeeds after a throttling 400.
    aws = Aws(driver)
    gateway = start_gateway(ruled({'url': upstream.url, 'preserve_host': True}, {}, undeclared='keyed', **settings))
    upstream.default = aws.success()
    for count, target in enumerate((upstream, gateway), 1):
        upstream.plan('/', answer(400, [('Content-Type', 'application/x-amz-json-1.0'), *headers], body, works=False))
        result = aws.write(target, 'key', retries=2).value()
        assert (aws.id_of(result), result['$metadata']['attempts'], upstream.effects()) == ('created', 2, count)


def test_a_cross_origin_page(pair, call):
    # Shows that an admitted page reads responses, replays and the gateway's errors, and another page reads nothing.
    with contextlib.ExitStack() as cleanup:
        admitted, other = Upstream(), Upstream()
        for site in (admitted, other):
            cleanup.callback(site.stop)
            site.default = answer(200, [('Content-Type', 'text/html')], b'<title>Shop</title>')
        direct, behind, gateway = pair(admitted.url)
        writes = [(admitted.url, '/browser/kept', 'kept'), (other.url, '/browser/kept', 'kept')]
        first, foreign = call(direct, 'postFromPages', writes)
        results = call(gateway, 'postFromPages', [*writes, writes[0], *[(admitted.url, '/browser/lost', 'lost')] * 2,
                                                  (other.url, '/browser/lost', 'lost')])
    assert foreign == 'Failed to fetch'
    assert results[:3] == [{**first, 'outcome': 'created'}, foreign, {**first, 'outcome': 'replayed'}]
    assert [(each['status'], each['outcome'], each['body']['error']['code']) for each in results[3:5]] == [
        (504, 'unknown', 'outcome-unknown'), (503, 'unknown', 'outcome-unknown')]
    assert (results[5], direct.effects(), behind.effects()) == (foreign, 1, 2)
