"""The drill of a command leaves the user's records alone, keeps the rules that restrict it, and cleans up."""
import pathlib
import re
import signal
import subprocess

import pytest

from harness.drilled import PAY, PAYS_TWO, command_of
from harness.gate import BINARY, files_of
from harness.postgres import ON_POSTGRES, store_settings, write_key
from harness.waiting import WAIT_SECONDS, eventually

KEYED = {'unique': {'by': ['invoice']}}
BY_PAYMENT = {'unique': {'by': ['payment']}}
LINGERS = 'setsid sleep 300 & echo $! $$ >>pids\n'


def survivors(user):
    return [pid for pid in (user.home / 'pids').read_text().split() if pathlib.Path('/proc', pid).exists()]


def test_cases_get_the_secrets_and_keys_but_not_the_records(user):
    """Both invoices are already paid in the user's store, which stays as it is, in use or at rest."""
    data = user.home / 'counterfoil-data'
    user.configure(KEYED, {'credential': {'secret': 'bank'}, 'accounts': ['shop']},
                   **(store_settings(data) if ON_POSTGRES else {}))
    user.run('run', '--config', user.file, '--', 'true')
    assert user.run('secret', 'set', 'bank', '--data', data, input='the-stored-secret').returncode == 0
    created = user.run('key', 'create', '--account', 'shop', '--agent', 'biller', '--data', data)
    user.variables['COUNTERFOIL_KEY'] = re.search(r'cfk_\S+', created.stdout)[0]
    assert user.run('run', '--config', user.file, '--', *command_of(PAYS_TWO)).returncode == 0
    assert user.drill('no-fault').results == ['once'] and (ON_POSTGRES or (data / 'counterfoil.db-wal').stat().st_size)
    assert '2 replayed' in user.run('run', '--config', user.file, '--', *command_of(PAYS_TWO)).stderr
    assert user.run('stop', '--data', data).returncode == 0
    before = files_of(data)
    assert user.drill('restart').results == ['once'] and files_of(data) == before
    assert [write.headers['Authorization'] for run in user.api.runs for write in run] == [
        'Bearer the-stored-secret'] * 14


def test_approval_applies_and_nobody_is_told(user):
    """The route is not judged. The shared store, the notifications and the anchors are not used."""
    (user.home / 'anchors').mkdir()
    write_key(user.home / 'master.key')
    user.configure(
        actions={'pay': {'route': PAY, 'unique': {'per': 'content'}, 'approval': {'when': 'always'}},
                 'note': {'route': 'POST /v1/notes', 'natural': True}},
        tokens={'max_wait': '20ms'}, master_key={'file': 'master.key'},
        store=f'postgresql://nobody@{user.api.host}/none', notify={'url': f'{user.api.url}/hook', 'format': 'slack'},
        audit={'anchors': [str(user.home / 'anchors')], 'checkpoint_entries': 1, 'key_directory': 'anchors'})
    ran = user.drill('restart', script='send /v1/payments {} || true; post /v1/notes {}')
    assert (ran.returncode, ran.results) == (3, ['not judged', 'once']) and f"--skip '{PAY}'" in ran.stdout
    assert {write.path for run in user.api.runs for write in run} == {'/v1/notes'}
    assert not list((user.home / 'anchors').iterdir()) and not (user.home / 'counterfoil-data').exists()


@pytest.mark.slow
def test_budget_applies_to_the_first_run(user):
    """No payment has opened one, so the refund is not sent."""
    fields = {'amount': {'type': 'money', 'currency': 'EUR', 'unit': 'minor', 'required': True},
              'payment': {'type': 'string', 'required': True}}
    user.configure(actions={
        'pay': {'route': PAY, 'fields': fields, **BY_PAYMENT, 'opens_budget': {'id': '/id', 'amount': 'amount'}},
        'refund': {'route': 'POST /v1/refunds', 'fields': fields, **BY_PAYMENT,
                   'budget': {'of': 'payment', 'amount': 'amount'}}})
    ran = user.drill(script='''post /v1/refunds '{"amount": 5, "payment": "1"}' ''')
    assert ran.returncode == 3 and 'budget-unknown' in ran.stdout and not any(user.api.runs)


@pytest.mark.slow
def test_deny_applies_to_the_first_run(user):
    user.configure(KEYED, undeclared='deny')
    ran = user.drill(script='post /v1/other {}')
    assert ran.returncode == 3 and 'undeclared' in ran.stdout and not any(user.api.runs)


def test_each_case_has_its_own_task(user):
    """Its restart has the same one. A run and a wrapper inside the command use the temporary store too."""
    user.configure({'unique': {'per': 'task', 'by': ['invoice']}})
    own = '--config counterfoil.yaml --data mine'
    script = f'"$COUNTERFOIL" run {own} -- "$COUNTERFOIL" mcp {own} --wrap -- cat\n'
    script += PAYS_TWO + '"$COUNTERFOIL" op list --json >>listed'
    ran = user.drill('no-fault restart', '--task', 'billing', script=script)
    assert ran.results == ['once', 'once'] and user.api.counts() == [2] * 4
    assert len(set(re.findall(r'billing-drill-\w+', (user.home / 'listed').read_text()))) == 4
    assert not (user.home / 'mine').exists()
    assert [each.name for each in (user.home / '.local/state/counterfoil').iterdir()] == ['trusted']


def test_host_beyond_loopback_needs_consent(user):
    """Nothing runs before it. The command never contacts that host."""
    user.configure(KEYED)
    hosts = ('--host', 'api.example.test')
    ran = user.run('drill', '--config', user.file, *hosts, '--reset', 'touch ran', '--', 'touch', 'ran')
    assert ran.returncode == 2 and not (user.home / 'ran').exists()
    assert all(text in ran.stderr for text in ('api.example.test', '3 runs and up to 6 more', '--yes'))
    assert user.drill('no-fault', *hosts, '--yes').returncode == 0


def test_command_that_hangs_is_ended_with_its_daemons(user):
    """--timeout bounds each start."""
    user.configure()
    ran = user.drill('', '--timeout', '5s', script=LINGERS + 'exec sleep 300')
    assert ran.returncode == 3 and 'does not end within 5 s' in ran.stdout and not survivors(user)


@pytest.mark.parametrize('number', [signal.SIGTERM, signal.SIGKILL], ids=['term', 'kill'])
def test_signal_leaves_nothing_behind(user, number):
    """The temporary directory is deleted last."""
    user.configure()
    drill = subprocess.Popen([BINARY, 'drill', '--config', user.file, '--',
                              *command_of(LINGERS + 'touch ready; exec sleep 300')], cwd=user.home, env=user.variables)
    eventually((user.home / 'ready').exists)
    drill.send_signal(number)
    assert drill.wait(WAIT_SECONDS) != 0
    eventually(lambda: not list(user.temporary.iterdir()))
    assert not survivors(user)


def test_variable_of_a_drill_starts_no_gateway(user):
    """A stale one cannot lead a run to an empty store, or to faults."""
    user.variables['COUNTERFOIL_DRILL'] = str(user.home / 'gone')
    user.configure(KEYED)
    ran = user.run('run', '--config', user.file, '--', *command_of(PAYS_TWO))
    assert ran.returncode == 1 and 'COUNTERFOIL_DRILL' in ran.stderr and user.api.runs == [[]]
