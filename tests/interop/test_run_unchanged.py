"""Perl and Java programs that know nothing of the run."""
import pathlib
import subprocess
import sys
from collections.abc import Iterator, Sequence

import pytest

from harness.certs import Certificates
from harness.run import Shell, UserProxy
from harness.upstream import Upstream
from line_client import CLIENTS, SECONDS, LineClient
from servers import installed
from test_run_runtimes import JARS, JAVA_LIBRARIES

JAVA_CLIENTS = ('HttpURLConnection', 'HttpClient')
JAVA_VARIABLES = ('JAVA_TOOL_OPTIONS', 'JDK_JAVA_OPTIONS', '_JAVA_OPTIONS')
WITH_OWN_ENVIRONMENT = {
    'python': [sys.executable, '-c',
               'import subprocess, sys; subprocess.run(sys.argv[1:], env={"JAVA_TOOL_OPTIONS": "-Da=b"})'],
    'node': ['node', '-e', 'require("child_process").spawnSync(process.argv[1], process.argv.slice(2), '
             '{env: {JAVA_TOOL_OPTIONS: "-Da=b"}, stdio: "inherit"})', '--'],
}


class World:
    """`named` are protected, over HTTP and HTTPS. `others` are not named."""

    def __init__(self, home: pathlib.Path) -> None:
        self.certs, self.shell = Certificates(home / 'certs'), Shell(home)
        self.named, self.others = ([Upstream(), Upstream(tls=self.certs.server())] for _ in range(2))
        upstreams = {f'api{number}': {'url': server.url} for number, server in enumerate(self.named)}
        self.options = self.shell.declare(upstreams=upstreams, actions={
            name: {'route': 'POST /{client}', 'upstream': name, 'unique': {'by': ['amount']}} for name in upstreams})

    def write_twice(self, client: LineClient, library: str, servers: list[Upstream]) -> list[int]:
        """Once in each spelling. Returns the effects at each server."""
        for server in servers:
            for name in ('localhost', '127.0.0.1'):
                body = client.write(library, f'{server.url.partition(":")[0]}://{name}:{server.port}/{library}')
                assert '"obj_' in body, (library, server.url, name, body)
        return [server.effects('/' + library) for server in servers]

    def check(self, command: list[object], libraries: Sequence[str]) -> LineClient:
        client = LineClient(self.shell, command, self.options)
        for library in libraries:
            assert self.write_twice(client, library, self.named + self.others) == [1, 1, 2, 2], library
        assert not any(seen.get('Proxy-Authorization') for each in self.named + self.others for seen in each.seen())
        return client


@pytest.fixture
def world(tmp_path: pathlib.Path) -> Iterator[World]:
    world = World(tmp_path)
    yield world
    for each in (world.shell, *world.named, *world.others):
        each.stop()


@pytest.fixture(scope='module')
def java(tmp_path_factory: pytest.TempPathFactory) -> list[object]:
    classes = tmp_path_factory.mktemp('classes')
    path = ':'.join([str(classes), *(f'/usr/share/java/{name}.jar' for name in JARS)])
    subprocess.run([installed('javac'), '-cp', path, '-d', classes, CLIENTS / 'Unchanged.java'], check=True,
                   timeout=SECONDS)
    return [installed('java'), '-cp', path, '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', 'Unchanged']


def test_perl(world: World) -> None:
    world.shell.variables['SSL_CERT_FILE'] = str(world.certs.ca)
    assert world.check(['/usr/bin/perl', CLIENTS / 'writer.pl'], ('LWP', 'Tiny', 'Mojo')).end() == 6


def test_java(world: World, java: list[object]) -> None:
    """The JVM prints its options, so they have no secret."""
    world.shell.variables['SSL_CERT_FILE'] = str(world.certs.ca)
    stderr = world.shell.finish(world.check(java, JAVA_LIBRARIES).process, '', SECONDS).stderr
    assert '16 writes, 8 replayed' in stderr and 'directly' not in stderr
    assert 'counterfoil:' not in stderr.splitlines()[0]


@pytest.mark.parametrize('variable, kind', [
    ('JAVA_TOOL_OPTIONS', 'JKS'), *((each, 'PKCS12') for each in JAVA_VARIABLES)])
def test_java_keeps_the_users_options_and_roots(world: World, java: list[object], variable: str, kind: str) -> None:
    """Only that trust store has the servers' CA, also for the gateway."""
    store = world.shell.home / 'my roots'
    subprocess.run([installed('keytool'), '-importcert', '-noprompt', '-file', world.certs.ca, '-keystore', store,
                    '-storetype', kind, '-storepass', 'their-secret'], check=True, capture_output=True, timeout=SECONDS)
    world.shell.variables[variable] = (
        f'-Dmine="a b" -Djavax.net.ssl.trustStore="{store}" -Djavax.net.ssl.trustStoreType={kind} '
        '-Djavax.net.ssl.trustStorePassword=their-secret -Dhttp.nonProxyHosts=localhost|127.*')
    assert world.check(java, JAVA_CLIENTS).write('property', 'mine') == 'a b'


@pytest.mark.parametrize('variable', JAVA_VARIABLES)
def test_java_keeps_the_users_proxy_for_other_hosts(request: pytest.FixtureRequest, world: World,
                                                    java: list[object], variable: str) -> None:
    """This proxy asks for a password, which shows that it got the request. The last variable's port counts."""
    proxy = UserProxy()
    request.addfinalizer(proxy.stop)
    world.shell.variables['JAVA_TOOL_OPTIONS'] = '-Dhttp.proxyPort=1'
    world.shell.variables[variable] = ' '.join(
        f'-D{each}.proxyHost=127.0.0.1 -D{each}.proxyPort={proxy.server_address[1]}' for each in ('http', 'https'))
    client = LineClient(world.shell, java, world.options)
    assert world.write_twice(client, 'HttpClient', [world.named[0], world.others[0]]) == [1, 2]
    for scheme in ('http', 'https'):
        client.write('HttpURLConnection', f'{scheme}://other.localhost:1/x')
    assert set(proxy.targets()) == {'POST http://other.localhost:1/x', 'CONNECT other.localhost:1'}


@pytest.mark.parametrize('parent', WITH_OWN_ENVIRONMENT)
def test_children_with_their_own_environment(world: World, java: list[object], parent: str) -> None:
    world.shell.variables['SSL_CERT_FILE'] = str(world.certs.ca)
    assert world.check(WITH_OWN_ENVIRONMENT[parent] + java, ('HttpClient',)).write('property', 'a') == 'b'
    world.check([*WITH_OWN_ENVIRONMENT[parent], '/usr/bin/perl', CLIENTS / 'writer.pl'], ('LWP',))


@pytest.mark.parametrize('options', ['', '-Dhttp.nonProxyHosts=localhost|127.*'])
def test_java_in_a_nested_run_reaches_the_outer_runs_hosts(world: World, java: list[object], options: str) -> None:
    world.shell.variables.update(SSL_CERT_FILE=str(world.certs.ca), _JAVA_OPTIONS=options)
    world.check(world.shell.argv((*world.shell.declare('inner'), '--host', 'inner.test'), java), ('HttpClient',))
