"""Clients in Go, PHP and Java that set up the proxy in their own code."""
import os
import subprocess

import pytest

from declared import protecting
from harness.certs import Certificates
from harness.run import Shell
from harness.upstream import Upstream
from line_client import CLIENTS, SECONDS, LineClient, in_parallel
from servers import installed

NAME = 'api.localhost'  # Go never sends localhost itself to a proxy
JARS = ['okhttp', 'okio', 'httpclient', 'httpcore', 'commons-codec', 'commons-logging']
JAVA_LIBRARIES = ['HttpURLConnection', 'HttpClient', 'OkHttp', 'Apache']


def go(home):
    subprocess.run([installed('go'), 'build', '-o', home / 'writer', CLIENTS / 'writer.go'], check=True,
                   timeout=5 * SECONDS, env={'PATH': os.environ['PATH'], 'HOME': str(home), 'GOPROXY': 'off',
                                             'GOTOOLCHAIN': 'local'})
    return [home / 'writer']


def java(home):
    jars = ':'.join(f'/usr/share/java/{name}.jar' for name in JARS)
    return [installed('java'), '-cp', jars, '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', CLIENTS / 'Writer.java']


def php(home):
    return ['sh', '-c', 'exec "$0" -d openssl.cafile="$SSL_CERT_FILE" "$1"', installed('php'), CLIENTS / 'writer.php']


@pytest.mark.parametrize('runtime, libraries', [
    (go, ['Transport']), (java, JAVA_LIBRARIES), (php, ['curl', 'streams']),
], ids=['go', 'java', 'php'])
def test_retry_makes_one_effect(request, tmp_path, runtime, libraries):
    """A direct run makes two. The client's credentials arrive, and the run's secret reaches no host."""
    certs = Certificates(tmp_path / 'certs', NAME)
    api, shell = Upstream(tls=certs.server()), Shell(tmp_path)
    request.addfinalizer(api.stop)
    request.addfinalizer(shell.stop)
    shell.variables['SSL_CERT_FILE'] = str(certs.ca)
    command = runtime(tmp_path)
    direct = LineClient(shell, command)
    protected = LineClient(shell, command, protecting(shell, f'https://{NAME}:{api.port}'))
    for library in libraries:
        without, under_run = in_parallel(
            lambda: direct.time_out_and_retry(library, api, f'https://127.0.0.1:{api.port}', f'/direct/{library}'),
            lambda: protected.time_out_and_retry(library, api, f'https://{NAME}:{api.port}', f'/run/{library}'))
        assert (without, under_run) == (2, 1), library
        assert 'obj_' in protected.write(library, f'https://127.0.0.1:{api.port}/unnamed')
    assert {(seen.get('Authorization'), seen.get('Proxy-Authorization')) for seen in api.seen()} == {
        ('Bearer test', None)}
    assert protected.end() >= len(libraries)


def test_java_sends_plain_http_through_the_run(request, tmp_path, upstream):
    shell = Shell(tmp_path)
    request.addfinalizer(shell.stop)
    client = LineClient(shell, java(tmp_path), protecting(shell, f'http://{NAME}:{upstream.port}'))
    for library in JAVA_LIBRARIES:
        assert client.time_out_and_retry(library, upstream, f'http://{NAME}:{upstream.port}', f'/{library}') == 1
