"""`counterfoil init` writes a file that has the user's choices, and nothing from the requests but their shape."""
import os
import pty
import re
import subprocess

import pytest

from harness.drilled import PAY, PAYS_TWO, command_of
from harness.init_writes import WRITES, written
from harness.rules import said
from harness.upstream import behaviour, drop

from ..test_init_protect import run


@pytest.mark.parametrize('script, pattern', WRITES.values(), ids=WRITES)
def test_named_write_survives_a_restart(user, script, pattern):
    """The file passes its check, and has no value."""
    assert user.init('--only', pattern, script=script).returncode == 0
    assert written(user)['accounts'] == {'from': 'project'} and 'test and live' in user.file.read_text()
    assert user.drill('restart', script=script).results == ['once']
    assert [len(run) for run in user.api.runs] == [1] * 4


@pytest.mark.parametrize('option', ['--idempotent', '--read'])
@pytest.mark.parametrize('script, pattern', WRITES.values(), ids=WRITES)
def test_harmless_write_may_repeat(user, script, pattern, option):
    """Each kind of write has its own setting for that."""
    script += '\n' + PAYS_TWO
    assert user.init(option, pattern.split(' by ')[0], '--only', f'{PAY} by invoice', script=script).returncode == 0
    assert written(user)['undeclared'] == 'record'
    assert user.drill('restart payments', script=script).results == ['once'] and len(user.api.runs[-1]) == 4


def test_nothing_is_withheld_or_chosen(user):
    """Without answers, every action is a comment, which becomes valid once it is completed."""
    script = '''for shop in s1 s1 s2; do post /shops/$shop/orders '{"ref": 1}' -H 'Idempotency-Key: k'; done'''
    ran = user.init(script=script)
    assert ['POST', '/shops/{id}/orders', user.api.host, '3', 'ref'] in map(str.split, ran.stdout.splitlines())
    assert len(user.api.runs[0]) == 3 and not written(user)['actions']
    user.file.write_text(user.file.read_text().replace('\n  # Not', '\n#').replace('\n  # ', '\n  ')
                         .replace('FIELD', 'ref'))
    assert written(user)['actions']['shops.orders']['unique'] == {'by': ['id', 'ref']}


def test_terminal_asks_again_after_a_wrong_answer(user):
    """The answers are typed ahead."""
    keyboard, terminal = pty.openpty()
    os.write(keyboard, b'?\no\ninvioce\ninvoice\nh\nr\n\n')
    ran = user.init('--only', 'POST /unused', stdin=terminal,
                    script=PAYS_TWO + 'for path in mark search other; do post /v1/$path {}; done')
    os.close(keyboard)
    os.close(terminal)
    assert 'no field `invioce`' in ran.stderr
    file = written(user)
    assert file['actions'] == {'payments': {'route': PAY, 'unique': {'by': ['invoice'], 'for': '30d'}}}
    assert [file['upstreams']['default'][name] for name in ('edits', 'reads')] == [
        ['POST /v1/mark'], ['POST /v1/search']]


def test_only_the_user_makes_a_word_a_parameter(user):
    """A guessed one could make a payment harmless."""
    keyboard, terminal = pty.openpty()
    os.write(keyboard, b'o\n/shops/*/open\nname\nh\n\ns\n')
    user.init('--only', 'POST /unused',
              script='for path in shops/canary/open shops/south/open api/drafts/make api/payments/make; do\n'
                     'post /$path {}; done', stdin=terminal)
    os.close(keyboard)
    os.close(terminal)
    file = written(user)
    assert [action['route'] for action in file['actions'].values()] == ['POST /shops/{name}/open']
    assert file['upstreams']['default']['edits'] == ['POST /api/drafts/make']


@pytest.mark.slow
def test_commented_settings_fit_the_request(user):
    """Its key is a number, and its client sends an idempotency key."""
    script = """post /v1/payments '{"invoice": 7}' -H 'Idempotency-Key: k7' """
    user.init('--only', f'{PAY} by invoice', script=script)
    user.file.write_text(user.file.read_text().replace('\n  # ', '\n  '))
    assert {'probe', 'downstream_key'} < written(user)['actions']['payments'].keys()
    assert user.run('run', '--config', user.file, '--', *command_of(script)).returncode == 0


def test_signed_request_arrives_as_it_does_directly(user):
    """Every header keeps its value."""
    script = '''post /v1/payments '{"invoice": 1}' -H 'X-Amz-Date: 20260101T000000Z' -H "Authorization: \\
AWS4-HMAC-SHA256 Credential=canary/20260101/r/s/aws4_request, SignedHeaders=host;x-amz-date, Signature=00"'''
    subprocess.run(command_of(script), env=user.variables, check=True)
    user.init('--only', f'{PAY} by invoice', script=script)
    assert written(user) and user.run('run', '--config', user.file, '--', *command_of(script)).returncode == 0
    direct, _, protected = user.api.runs[0]
    assert direct.headers.items() <= protected.headers.items() and direct.body == protected.body


def test_profile_supplies_the_route(user):
    """The key is added to its action, and its edits need no answer."""
    script = '''post /api/v1/repos/canary/canary/issues '{"title": "canary"}'
                post /api/v1/repos/canary/canary/issues/1/labels {}'''
    user.init('--profile', 'gitea', '--only', 'POST /api/v1/repos/*/*/issues by title for 1d', script=script)
    assert written(user)['actions'] == {'issues.create': {'unique': {'by': ['owner', 'repo', 'title'], 'for': '1d'}}}
    assert user.drill('restart', script=script).results == ['once', 'once']


@pytest.mark.slow
@pytest.mark.parametrize('kind', ['route', 'mutation'])
def test_harmless_write_keeps_the_lists_of_a_profile(user, kind):
    """The profile marks the labels as an edit."""
    script, pattern = WRITES[kind]
    script = 'post /repos/o/r/issues/1/labels {}\n' + script
    user.init('--profile', f'github={user.api.host}', '--idempotent', pattern.split(' by ')[0], script=script)
    assert not {'edits', 'graphql'} & written(user)['upstreams']['default'].keys()
    options = re.findall(r"pass (--idempotent) '(.*)'", user.file.read_text())
    assert len(options) == (kind == 'mutation')
    assert user.drill('error-after', *map('='.join, options), script=script).results == ['once', 'once']


def test_existing_file_stays_and_earlier_records_are_named(user):
    """A key that merges two of the run's writes gets a warning."""
    user.run('run', '--host', user.api.host, '--', 'true')
    ran = user.init('--only', f'{PAY} by customer')
    assert f'--data {user.home}/.local/state/counterfoil/gate' in ran.stdout and 'the same key' in ran.stderr
    before = user.file.read_text()
    assert user.init().returncode == 2 and user.file.read_text() == before and len(user.api.runs[0]) == 2


@pytest.mark.parametrize('pattern, script, message', [
    (f'{PAY} by invioce', PAYS_TWO, 'choose from: invoice, customer'),
    ('POST /payments', PAYS_TWO, 'matches none of these writes'),
    (PAY, PAYS_TWO + 'exit 5', 'exits with status 5'),
    (PAY, 'true', 'made no write'),
], ids=['field', 'pattern', 'failure', 'idle'])
def test_no_file_without_a_run_that_fits(user, pattern, script, message):
    """It would look like protection."""
    ran = user.init('--only', pattern, script=script)
    assert ran.returncode == 1 and message in ran.stderr and not user.file.exists()


def test_malformed_key_is_rejected_before_the_command(user):
    """Its writes would be real."""
    for key in '', 'a b', 'a,', 'a,a', '/a~', 'a for ever':
        ran = user.init('--only', f'{PAY} by {key}', script='echo started')
        assert ran.returncode == 2 and 'started' not in ran.stdout, key


def test_wrong_field_leaves_a_draft(user):
    """A dot is valid in a field's name, so only the run shows the mistake. An earlier draft stays."""
    earlier, draft = (user.file.with_suffix(f'.yaml.{suffix}') for suffix in ('draft', 'draft2'))
    earlier.write_text('edited')
    ran = user.init('--only', 'POST /other', '--only', f'{PAY} by order.invoice')
    assert ran.returncode == 1 and not user.file.exists() and earlier.read_text() == 'edited'
    assert all(part in ran.stderr for part in ('matches none', 'no field `order.invoice`', draft.name))
    user.file.write_text(draft.read_text().replace('order.invoice', 'invoice'))
    assert user.drill('restart').results == ['once']


@pytest.mark.parametrize('body', ['-d order[ref]=R-1', """--json '{"order": {"ref": "R-1"}}'"""])
@pytest.mark.parametrize('by', [' by /order/ref', ''])
def test_suggested_probe_takes_a_nested_field(user, upstream, body, by):
    """It finds a write whose response was lost. Without a key, the user fills in the field."""
    script = f'curl -fs --retry 3 --retry-all-errors $API/v1/payments {body}'
    user.init('--only', PAY + by, script=script)
    text = user.file.read_text().replace('\n  # ', '\n  ').replace(user.api.host, f'127.0.0.1:{upstream.port}')
    user.file.write_text(text if by else re.sub('FIELD|POINTER', '/order/ref', text).replace('NAME', 'ref'))
    assert written(user)['actions']['payments']['probe']['get'] == '/v1/payments?ref={/order/ref}'
    found = said({'data': [{'id': 'pay_1', 'order': {'ref': 'R-1'}}]}, 200)
    upstream.plan('/v1/payments', drop(), behaviour(found, works=False))
    user.variables['API'] = upstream.url
    before = upstream.effects()
    ran = user.run('run', '--config', user.file, '--', *command_of(script))
    assert ran.returncode == 0 and 'pay_1' in ran.stdout and upstream.effects() == before + 1


def test_version_1_keeps_its_store_beside_the_file(user):
    assert 'survives a new checkout' in user.init('--only', f'{PAY} by invoice').stdout
    assert f'empty store in {user.home}/counterfoil-data' in run(user, PAYS_TWO, user.file).stderr
