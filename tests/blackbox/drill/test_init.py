"""`counterfoil init` passes its command's requests on unchanged, and writes no file that the run does not support."""
import json
import subprocess

import pytest

from harness.drilled import PAY, PAYS_TWO, command_of
from harness.init_writes import written
from harness.rules import said
from harness.upstream import behaviour, drop

from .test_init_protect import PROTECT, run, typed


def test_nothing_is_withheld(user):
    """Not even a write that repeats an idempotency key."""
    script = """for shop in s1 s1 s2; do post /shops/$shop/orders '{"ref": 1}' -H 'Idempotency-Key: k'; done"""
    ran = user.init('--protect', 'POST /shops/*/orders by ref', script=script)
    assert ran.returncode == 0 and len(user.api.runs[0]) == 3
    assert [action['route'] for action in written(user)['actions'].values()] == ['POST /shops/{id}/orders']


def test_only_the_user_makes_a_word_a_parameter(user):
    """A guessed one could make a payment harmless."""
    typed(user, ['n', 'o', '/shops/*/open', 'ref', '', 'h', '', 's'],
          script='for path in shops/canary/open shops/south/open api/drafts/make api/payments/make; do\n'
                 'post /$path \'{"ref": 1}\'; done')
    assert [(action['route'], 'natural' in action) for action in written(user)['actions'].values()] == [
        ('POST /shops/{name}/open', False), ('POST /api/drafts/make', True)]


def test_signed_request_arrives_as_it_does_directly(user):
    """Every header keeps its value."""
    script = """post /v1/payments '{"invoice": 1}' -H 'X-Amz-Date: 20260101T000000Z' -H "Authorization: \\
AWS4-HMAC-SHA256 Credential=canary/20260101/r/s/aws4_request, SignedHeaders=host;x-amz-date, Signature=00" """
    subprocess.run(command_of(script), env=user.variables, check=True)
    user.init(*PROTECT, script=script)
    assert written(user) and run(user, script).returncode == 0
    direct, *passed = user.api.runs[0]
    assert [each.body for each in passed] == [direct.body] * 2
    assert all(direct.headers.items() <= each.headers.items() for each in passed)


def test_existing_file_stays(user):
    """A key that merges two of the run's writes gets a warning."""
    assert 'the same key' in user.init('--protect', f'{PAY} by customer').stderr
    before = user.file.read_text()
    assert user.init(*PROTECT).returncode == 2 and user.file.read_text() == before and len(user.api.runs[0]) == 2


@pytest.mark.parametrize('rule, script, message', [
    (f'{PAY} by invioce', PAYS_TWO, 'choose from: invoice, customer'),
    ('POST /payments by invoice', PAYS_TWO, 'matches none of these writes'),
    (f'{PAY} by invoice', PAYS_TWO + 'exit 5', 'exits with status 5'),
    (f'{PAY} by invoice', 'true', 'made no write'),
], ids=['field', 'pattern', 'failure', 'idle'])
def test_no_file_without_a_run_that_fits(user, rule, script, message):
    """It would look like protection."""
    ran = user.init('--protect', rule, script=script)
    assert ran.returncode == 1 and message in ran.stderr and not user.file.exists()


def test_wrong_field_leaves_a_draft(user):
    """A dot is valid in a field's name, so only the run shows the mistake. An earlier draft stays."""
    earlier, draft = (user.file.with_suffix(f'.yaml.{suffix}') for suffix in ('draft', 'draft2'))
    earlier.write_text('edited')
    ran = user.init('--protect', 'POST /other by id', '--protect', f'{PAY} by order.invoice')
    assert ran.returncode == 1 and not user.file.exists() and earlier.read_text() == 'edited'
    assert all(part in ran.stderr for part in ('matches none', 'no field `order.invoice`', draft.name))
    user.file.write_text(draft.read_text().replace('order.invoice', 'invoice'))
    assert user.drill('restart').results == ['once']


@pytest.mark.parametrize('body', ['-d order[ref]=R-1', """--json '{"order": {"ref": "R-1"}}'"""])
def test_search_takes_a_nested_field_of_the_written_key(user, upstream, body):
    """As a probe, it finds a write whose response was lost."""
    script = f'curl -fs --retry 3 --retry-all-errors $API/v1/payments {body}'
    assert '--search' in user.init('--protect', f'{PAY} by /order/ref', script=script).stderr
    probe = {'get': '/v1/payments?ref={/order/ref}', 'found': {'status': 200, 'at': '/data/0'}}
    user.file.write_text(user.file.read_text().replace(user.api.host, f'127.0.0.1:{upstream.port}')
                         + f'    probe: {json.dumps(probe)}\n')
    found = said({'data': [{'id': 'pay_1', 'order': {'ref': 'R-1'}}]}, 200)
    upstream.plan('/v1/payments', drop(), behaviour(found, works=False))
    user.variables['API'] = upstream.url
    before = upstream.effects()
    ran = run(user, script)
    assert ran.returncode == 0 and 'pay_1' in ran.stdout and upstream.effects() == before + 1


def test_wrong_host_starts_nothing(user):
    ran = user.init('--host', 'a/b')
    assert ran.returncode == 2 and '`a/b` is not a host' in ran.stderr and user.api.runs == [[]]


def test_host_that_was_not_given_is_named(user, upstream):
    ran = user.init(*PROTECT, script=f'curl -fsS {upstream.url}/other')
    assert f'Other hosts contacted, without protection: 127.0.0.1:{upstream.port}' in ran.stderr
