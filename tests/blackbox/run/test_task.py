"""What a later run of a task gets for each kind of write. Every run has a new access token."""
import http.client
import itertools
import json
import sys

import pytest

from harness.mcp import SERVER, Client
from harness.postgres import ON_POSTGRES
from harness.upstream import answer
from harness.waiting import WAIT_SECONDS

without_key = pytest.mark.skipif(ON_POSTGRES, reason='a task needs an API key on PostgreSQL')
JSON = [('Content-Type', 'application/json')]
NUMBERS = itertools.count()


class Attempt:
    """One run of a task."""

    def __init__(self, shell, server, task, *options):
        self.server, self.token = server, f'Bearer token-{next(NUMBERS)}'
        self.run = shell.open(*options, *(('--task', task) if task else ()), '--host', f'127.0.0.1:{server.port}')

    def begin(self, path, body=None, method='POST', **headers):
        connection = http.client.HTTPConnection('127.0.0.1', self.run.port, timeout=WAIT_SECONDS)
        connection.request(method, self.server.url + path, None if method == 'DELETE' else json.dumps(body or {}), {
            'Proxy-Authorization': self.run.authorization, **dict(JSON),
            **({'Authorization': self.token} if self.token else {}),
            **{name.replace('_', '-'): value for name, value in headers.items()}})
        return connection

    def send(self, *arguments, **headers):
        connection = self.begin(*arguments, **headers)
        response = connection.getresponse()
        content = response.read()
        connection.close()
        return response.status, json.loads(content) if content.startswith(b'{') else content

    def held(self, *arguments, **headers):
        status, problem = self.send(*arguments, **headers)
        assert status == 409 and problem['type'].endswith('possible-repeat'), problem
        return problem['detail'] + problem.get('earlier_response', {}).get('body', '')


def json_answer(status, body, *headers):
    return answer(status, [*JSON, *headers], json.dumps(body).encode())


def wrapper(shell, attempt, **variables):
    argv = [shell.binary, 'mcp', '--guard', 'write', '--repeatable', 'typed', '--wrap', '--', sys.executable, '-IS',
            SERVER, shell.home]
    shell.clients.append(Client(argv, cwd=shell.home, env={**attempt.run.env, **variables}))
    return shell.clients[-1]
