"""The Debian package's service, installed and started as the manual says."""
import re

from harness.upstream import Upstream

from clients import Clients, request
from machine import Machine, runbook

CONFIG = '/etc/counterfoil/gate.yaml'
DATA = '/var/lib/counterfoil'
FILE = '''\
version: 2
data: /var/lib/counterfoil
upstreams:
  default: {url: "URL"}
actions:
  payments: {route: POST /v1/payments, unique: {by: [invoice_id]}}
'''


class Service:
    def __init__(self, machine: Machine, upstream: Upstream) -> None:
        self.machine, self.upstream = machine, upstream
        self.file = FILE.replace('URL', upstream.url)
        machine.write('/etc/apt/apt.conf.d/yes', 'APT::Get::Assume-Yes "true";\n')
        machine.run('mkdir /backup build-deb; cp /packages/first/*.deb build-deb; cp /packages/current/*.deb .')
        self.clients = Clients(self.install())

    def install(self) -> str:
        """Returns a new API key."""
        [installation] = runbook('installation.md', 'Debian package')
        self.machine.run(installation.removeprefix('make deb\n'))
        self.machine.write('gate.yaml', self.file)
        start, commands = runbook('operating.md', 'systemd')
        self.machine.run(start)
        return self.machine.run(commands).split()[0]

    def reload(self, file: str) -> str:
        """Returns what the manual's commands print."""
        self.machine.write('gate.yaml', file)
        return self.machine.run(*runbook('operating.md', 'Reload the file'))

    def stop(self) -> None:
        self.machine.run(*runbook('operating.md', 'Stop the service'))
        self.clients.let_retry()
        assert self.machine.property('MainPID') == '0'

    def metrics(self) -> list[str]:
        token = self.machine.run(f'cat {DATA}/admin-token').strip()
        return request(8081, '/metrics', key=token)[1].decode().splitlines()

    def events(self, name: str) -> int:
        return len(re.findall(rf'"event":"{name}"', self.machine.journal()))

    def assert_healthy(self) -> None:
        """New invoices are paid, old ones are replayed, and the upstream has made each payment once."""
        self.clients.await_payments()
        with self.clients.only_retrying():
            for invoice, response in list(self.clients.paid.items()):
                assert self.clients.pay(invoice) == (201, response)
            made = self.upstream.by(lambda seen: seen.json()['invoice_id'])
            assert set(made.values()) == {1} and set(made) >= set(self.clients.paid)
        assert self.clients.faults == []
        assert request(8081, '/readyz')[0] == 200 and self.machine.property('ActiveState') == 'active'
        assert self.machine.run(f'find {DATA} ! -user counterfoil') == ''
        assert self.machine.run(f'counterfoil op list --state unknown --json --data {DATA}').count('op_') == 0
        assert self.events('store-created') == 1
