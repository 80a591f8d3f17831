"""task(), headers() and connect() of both libraries, with real HTTP clients and SDKs."""
import json
import pathlib
import re

import pytest

from harness.gate import ROOT
from harness.upstream import Upstream
from servers import installed
from workers.programs import output, python

HERE = pathlib.Path(__file__).parent
REFUNDS, ISSUES = 'POST /v1/refunds', 'POST /repos/acme/web/issues'


def program(runtime, name):
    return (installed('node'), HERE / f'{name}.mjs') if runtime == 'node' else (python(runtime), HERE / f'{name}.py')


def task_ids():
    """Includes every character that the gateway rejects, and the neighbours that it accepts."""
    ranges = re.findall(r'\{(0x\w+), (0x\w+)\}', (ROOT / 'src/base/terminal.c').read_text())
    controls = {point for first, last in ranges for point in range(int(first, 16), int(last, 16) + 1)}
    neighbours = {point + step for point in controls - {0} for step in (-1, 1)} - controls
    return {'valid': ['a', '-a b', 'a' * 255, 'naïve/請求/🧾', f'a{"".join(map(chr, neighbours))}z'],
            'invalid': ['', ' ', ' a', 'a ', '--a', 'é' * 128, '\ud800', *(f'a{chr(point)}' for point in controls)]}


def echo(exchange):
    """/STATUS?LOCATION redirects, and / returns the request."""
    request = exchange.request
    if request.path != '/':
        exchange.answer(int(request.path[1:]), [('Location', request.target.partition('?')[2])])
        return
    seen = {'method': request.method, 'body': request.body.decode(),
            'headers': {name.lower(): ', '.join(request.all(name)) for name, _ in request.headers}}
    exchange.answer(200, body=json.dumps(seen).encode())


@pytest.mark.parametrize('runtime', ['3.9', '3.15', 'node'])
def test_library(request, shell, upstream, runtime):
    # Shows that the checks in library_checks.* pass without a gateway, and create no journal.
    other = Upstream()
    request.addfinalizer(other.stop)
    upstream.default = other.default = echo
    shell.variables.update(NAMED=upstream.url, OTHER=other.url, IDS=json.dumps(task_ids()), PATH='')
    output(shell, *program(runtime, 'library_checks'))
    assert other.seen() and not list(shell.home.rglob('*.db'))


@pytest.mark.parametrize('mode', ['serve', 'run'])
@pytest.mark.parametrize('runtime', ['3.9', 'node'])
def test_sdks(shell, upstream, start_gateway, runtime, mode):
    # Shows that a retried job gets its first results from Stripe's and GitHub's SDKs, and another job its own.
    settings = {'version': 2, 'upstreams': {'default': {'url': upstream.url}},
                'actions': {'refund': {'route': REFUNDS, 'unique': {'per': 'task', 'by': ['charge']}},
                            'issue': {'route': ISSUES, 'unique': {'per': 'task'}}}}
    command = program(runtime, 'sdk_jobs')
    if mode == 'serve':
        check_jobs(shell, upstream, command, start_gateway({**settings, 'accounts': {'from': 'credential'}}).port)
    else:
        check_jobs(shell, upstream, shell.argv(shell.configure(**settings), command), upstream.port)


def check_jobs(shell, upstream, command, port):
    upstream.default = lambda exchange: exchange.answer(201, [('Content-Type', 'application/json')],
                                                        json.dumps({'id': next(upstream.numbers)}).encode())
    first, other, retry = output(shell, *command, f'127.0.0.1:{port}', 'job-1', 'job-2', 'job-1').splitlines()
    assert first == retry != other
    assert upstream.by(lambda seen: f'{seen.method} {seen.path}') == {REFUNDS: 4, ISSUES: 2}
