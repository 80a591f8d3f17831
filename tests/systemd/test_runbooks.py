"""The manual's own command blocks, on the Debian package under systemd, while clients retry."""
import re

import pytest

from harness.gate import ROOT
from harness.waiting import eventually

from clients import request
from machine import SECONDS, runbook
from service import CONFIG, DATA, Service


def test_the_first_api_key(service: Service) -> None:
    # Shows that the manual's key works, and so does the command in the installed file's comment.
    installed = service.machine.run('cat /usr/share/counterfoil/gate.yaml')
    commands = ''.join(re.findall(r'^#     (.*\n)', installed, re.M))
    key = service.machine.run(commands).split()[-1]
    assert request(8080, '/v1/payments', '{"invoice_id": "other-key"}', key)[0] == 201
    service.assert_healthy()


def test_a_reload(service: Service) -> None:
    # Shows that a new action applies without a restart.
    process = service.machine.property('MainPID')
    service.reload(service.file + '  refunds: {route: POST /v1/refunds, unique: {by: [invoice_id]}}\n')
    eventually(lambda: service.events('reloaded'))
    for _ in 'first', 'retry':
        assert request(8080, '/v1/refunds', '{"invoice_id": "refunded"}', service.clients.key)[0] == 201
    assert service.upstream.effects('/v1/refunds') == 1 and service.machine.property('MainPID') == process
    service.assert_healthy()


def test_a_refused_reload(service: Service) -> None:
    # Shows that the old rules stay, and that the refusal is visible until the file is corrected.
    status = service.reload(service.file.replace('[invoice_id]', '[amount]'))
    assert 'refused at' in status and 'config accept' in status
    assert 'counterfoil_reload_refused 1' in service.metrics()
    eventually(lambda: service.events('reload-refused') == 1)
    service.assert_healthy()
    assert 'refused at' not in service.reload(service.file)
    assert 'counterfoil_reload_refused 0' in service.metrics()
    service.assert_healthy()


def test_a_restart_on_a_refused_file(service: Service) -> None:
    # Shows that the service stays stopped, that clients fail at once, and that it starts on the corrected file.
    machine = service.machine
    for file, status in ((service.file.replace('[invoice_id]', '[amount]'), '1'), (service.file + 'uniqe: 1\n', '2'),
                         (service.file + 'master_key: {file: /etc/missing}\n', '1')):
        machine.write(CONFIG, file)
        assert machine.attempt('systemctl restart counterfoil').returncode != 0
        eventually(lambda: machine.property('ActiveState', 'counterfoil.socket') == 'inactive')
        with pytest.raises(ConnectionRefusedError):
            service.clients.pay('refused')
        assert [machine.property(name) for name in ('ActiveState', 'ExecMainStatus')] == ['failed', status]
        machine.write(CONFIG, service.file)
        machine.run('systemctl reset-failed; systemctl start counterfoil')  # five starts in ten seconds are the limit
        service.assert_healthy()


def test_the_master_key(service: Service) -> None:
    # Shows that the service starts with only the new key, and that repeating the steps cannot overwrite it.
    create, rewrap, restart = runbook('backup.md', 'Storing the master key')
    service.machine.run(create + rewrap)
    assert service.machine.attempt(create).returncode != 0
    service.machine.write(CONFIG, service.file + quoted('backup.md', r'`(master_key: .*?)`'))
    service.machine.run(restart)
    service.machine.run(f'systemctl restart counterfoil; test ! -e {DATA}/keys/master.key')
    service.assert_healthy()


def test_backup_and_restore(service: Service) -> None:
    # Shows that no empty gateway starts meanwhile, and that a write from the gap is held until it is acknowledged.
    machine, clients = service.machine, service.clients
    back_up, verify = runbook('backup.md', 'Backup')
    restore, acknowledge = runbook('backup.md', 'Restore')
    with clients.only_retrying():
        machine.run(back_up + verify)
        assert clients.pay('in-the-gap')[0] == 201
        service.stop()
    # As if typed one by one.
    machine.run(restore.replace('&&\n', '&& sleep 0.5 &&\n'))
    status, body = clients.pay('in-the-gap')
    assert status == 503 and b'restore-hold' in body
    machine.run(acknowledge)
    service.assert_healthy()


@pytest.mark.parametrize('package', ['released'])
def test_the_upgrade_from_0_11_0(service: Service) -> None:
    # Shows that the new release replays the old one's writes, and that an enabled proxy socket opens again.
    [enable] = runbook('operating.md', 'Sockets')
    service.machine.run(enable.replace('sudo systemctl edit', 'sudo systemctl cat'))  # no editor
    service.stop()
    service.machine.run(*runbook('operating.md', 'Upgrades'))
    assert '~' not in service.machine.run('dpkg-query --show counterfoil')
    assert service.machine.property('SubState', 'counterfoil-proxy.socket') == 'running'
    service.assert_healthy()


@pytest.mark.parametrize('package', ['released'])
def test_the_upgrade_of_a_running_service(service: Service) -> None:
    # Shows that the package restarts the service by itself.
    process = service.machine.property('MainPID')
    service.machine.run('apt install ./counterfoil_*.deb')
    assert service.machine.property('MainPID') not in ('0', process)
    service.assert_healthy()


def test_migration_to_postgresql(service: Service) -> None:
    # Shows that writes still replay, and that systemd keeps trying to start the service while the database is down.
    machine = service.machine
    machine.run('systemctl start postgresql')
    machine.run('sudo -u postgres psql --set ON_ERROR_STOP=1', quoted('postgresql.md', r'```sql\n(CREATE ROLE.*?)```'))
    machine.run(*runbook('postgresql.md', 'Set up'))
    service.stop()
    machine.run(runbook('backup.md', 'Backup')[0])
    store = quoted('postgresql.md', r'\n(store: .*?)\n').replace('db.example.com', '127.0.0.1')
    machine.write(CONFIG, service.file + store.replace('verify-full', 'prefer')
                  + f'master_key: {{file: {DATA}/keys/master.key}}\n')
    machine.run(*runbook('postgresql.md', 'Migrate from SQLite'))
    service.assert_healthy()
    assert int(machine.run('sudo -u postgres psql -Atc "SELECT count(*) FROM counterfoil.operation" counterfoil'))

    service.stop()
    machine.run('systemctl stop "postgresql*"; systemctl start --no-block counterfoil')
    eventually(lambda: int(machine.property('NRestarts')) >= 2, SECONDS)
    machine.run('systemctl start postgresql')
    service.assert_healthy()


def test_removal(service: Service) -> None:
    # Shows that a purge closes the ports and keeps the store, so a new installation still replays every write.
    with service.clients.only_retrying():
        service.machine.run(*runbook('operating.md', 'Remove the gateway'))
        for port in 8080, 8081:
            with pytest.raises(ConnectionRefusedError):
                request(port, '/readyz')
        service.machine.run(f'test ! -e /usr/bin/counterfoil; test ! -e {CONFIG}; test -s /backup/last.bak')
    service.install()
    service.assert_healthy()


def quoted(page: str, pattern: str) -> str:
    [text] = re.findall(pattern, (ROOT / 'docs' / 'guide' / page).read_text(), re.S)
    return f'{text}\n'
