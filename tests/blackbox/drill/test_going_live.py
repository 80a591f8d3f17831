"""What `init` and the drill tell a user, and what their file does after an edit."""
import re
import shlex
import socket

import pytest

from harness.drilled import PAY, PAYS_TWO, User
from harness.init_writes import WRITES, written
from harness.upstream import answer

from .test_command import probed
from .test_init_protect import PROTECT, run

TOKEN = 'canary0123456789abcdef'


def test_new_url_moves_the_protection(user):
    """A remote MCP server shares the host here."""
    script = PAYS_TWO + WRITES['tool'][0] + '\n'
    user.init(*PROTECT, '--protect', WRITES['tool'][1], script=script)
    (user.home / 'live').mkdir()
    with User(user.home / 'live') as live:
        user.file.write_text(user.file.read_text().replace(user.api.url, live.api.url))
        assert user.api.host not in user.file.read_text()
        ran = run(live, script * 2 + '''curl -si $API/v1/payments --json '{"invoice": "INV-1"}' ''', user.file)
        assert len(live.api.runs[0]) == 3
        assert ' 422 ' in ran.stdout and 'content-type: application/json' in ran.stdout.lower()


@pytest.mark.every_case
@pytest.mark.parametrize('fetch, header, advice', [
    ('-d grant_type=client_credentials', f'Authorization: Bearer {TOKEN}', 'header Authorization from POST /door'),
    ('', 'Cookie: a=b; visit=canary42', 'cookie visit from GET /door'),
    ('--json {}', f'X-Auth-Token: {TOKEN}', 'header X-Auth-Token from POST /door'),
    ('--json {}', f'Visit: {TOKEN}', 'accounts.credential_headers'),
    (f'-H "Authorization: Bearer {TOKEN}"', f'Authorization: Bearer {TOKEN}', None),
    ('', 'Cookie: AWSALB=canary42', None),
], ids=['oauth', 'session', 'own-header', 'unnamed-header', 'echoed', 'routing'])
def test_fetched_token_gets_advice(user, upstream, fetch, header, advice):
    """No name matters, and the token is not printed, although it is in the command."""
    upstream.plan('/door', answer(200, [('Set-Cookie', 'visit=canary42')], f'{{"x": "{TOKEN}"}}'.encode()))
    script = f'curl -fso /dev/null {upstream.url}/door {fetch}\n' + PAYS_TWO.replace('; done', f' -H "{header}"; done')
    ran = user.init('--host', f'127.0.0.1:{upstream.port}', *PROTECT, script=script)
    assert ('--same-user' in ran.stderr) == bool(advice) and TOKEN not in ran.stdout + ran.stderr
    assert (advice or '') in ran.stderr and 'same_user' not in str(written(user))


def test_token_request_can_be_listed_as_a_read(user):
    script = 'curl -fs $API/oauth/token -d grant_type=client_credentials\n' + PAYS_TWO
    user.init(*PROTECT, '--read', 'POST /oauth/token', script=script)
    assert written(user)['upstreams']['default']['reads'] == ['POST /oauth/token']
    assert ': 2 writes' in run(user, script).stderr


def test_read_stream_is_not_awaited(user):
    """`init` watches the responses of reads, but this one never ends."""
    with socket.create_server(('127.0.0.1', 0)) as silent:
        host = f'127.0.0.1:{silent.getsockname()[1]}'
        ran = user.init('--host', host, *PROTECT, script=f'curl -s {host}/events &\n' + PAYS_TWO)
    assert ran.returncode == 0 and len(user.api.runs[0]) == 2


def test_printed_drill_works_without_a_reset(user, sandbox):
    """The API keeps the writes of every run, and the command needs quotes."""
    user.api.host, user.variables['API'] = f'127.0.0.1:{sandbox.port}', sandbox.url
    ran = user.init('--protect', f'{PAY} by invoice_id', '--search', 'GET /v1/payments?invoice_id={invoice_id}',
                    script=PAYS_TWO.replace('"invoice"', '"amount": 49, "currency": "EUR", "invoice_id"'))
    assert 'probe' in written(user)['actions']['payments']
    printed = re.search('^  counterfoil (drill .*)\nThe skipped', ran.stdout, re.M | re.S)[1]
    ran = user.run(*shlex.split(printed))
    assert ran.returncode == 0 and '4 passed' in ran.stdout and sandbox.kinds()['payments'] == 2 * 7


@pytest.mark.every_case
@pytest.mark.parametrize('get, case, result, count', [
    ('/v1/payments?invoice={invoice}', 'error-before', 'held', 0),
    pytest.param('/v1/other?invoice={invoice}', 'lost-response', 'stuck', 1, marks=pytest.mark.slow)])
def test_retry_that_leaves_is_held(user, get, case, result, count):
    """The probe cannot prove absence, and its reason is shown. Only the retries have a timeout."""
    user.configure(probed(get=get, absent=None, settle='5s'))
    user.reset += '; rm -f sent'
    script = '''pay() { send /v1/payments '{"invoice": "a"}' "$@"; }
        if [ -e sent ]; then pay -m 1; else touch sent; pay || pay -m 1; fi'''
    ran = user.drill(case, script=script)
    assert (ran.results, user.api.counts()[-1]) == ([result], count)
    assert 'probe GET /v1/' in ran.stdout and 'refused nothing' not in ran.stdout
