"""Measures the proxy listener beside mitmproxy, Squid and the gateway's reverse proxy. Use `make bench-fleet`.

Each decrypts the client's HTTPS and sends the write to nginx over verified HTTPS, which counts it. The peers neither
authenticate, log nor store anything. The gateways sync, encrypt and log as by default.
Other benchmarks of the proxy listener use the same servers and load.
"""
import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import resource
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence

import host
import services
from rounds import Sample, print_rounds, take_turns

ROOT = pathlib.Path(__file__).resolve().parents[1]
CONNECTIONS, AGENTS = 64, 2000
TUNNEL_FILES = 16 * AGENTS  # tunnels may use a sixteenth of the limit
UNLIMITED = 10**9
DEFERRED_WORK_S = 0.15
# Two workers need /run/squid, and so root.
SQUID = """
http_port {address} ssl-bump tls-cert={ca}
sslcrtd_program /usr/lib/squid/security_file_certgen
ssl_bump bump all
tls_outgoing_options cafile={certificate}
http_access allow all
server_pconn_for_nonretriable allow all
cache deny all
cache_mem 0
access_log none
cache_log /dev/null
pid_filename none
pinger_enable off
dns_nameservers 127.0.0.1
visible_hostname bench
max_filedescriptors 16384
shutdown_lifetime 0 seconds
workers 2
"""


@dataclasses.dataclass(frozen=True)
class Workload:
    """The defaults are a declared write: a random business key, in a task of its own, through the proxy listener."""
    action: str = 'route: POST /payments, unique: {by: [invoice_id], for: 30d}'
    is_proxy: bool = True
    is_task: bool = True
    is_keyed: bool = False
    path: str = '/payments'
    task: str = ''  # of all its writes, which are one attempt


DECLARED = Workload()
KEYED = Workload('route: POST /payments', is_task=False, is_keyed=True)


@dataclasses.dataclass
class Subject:
    service: services.Service
    ca: pathlib.Path
    key: str = ''
    workload: Workload = DECLARED
    more_counters: Callable[[], Sample] = dict

    @property
    def gateway(self) -> services.Gate:
        assert isinstance(self.service, services.Gate)
        return self.service

    def counters(self) -> Sample:
        if not isinstance(self.service, services.Gate):
            return {'cpu': self.service.cpu_us()}
        return {'cpu': services.process_cpu_us(self.service.pids[0]),
                'store_cpu': self.service.thread_cpu_us('store'), 'written': self.service.written_bytes(),
                'read': self.service.disk_read_bytes(), **self.more_counters()}

    def used_since(self, before: Sample, count: float) -> Sample:
        return {name: (value - before[name]) / count for name, value in self.counters().items()}

    def command(self, *words: str) -> str:
        return subprocess.run([self.service.command[0], *words, '--config', self.service.folder / 'gate.yaml'],
                              text=True, check=True, capture_output=True).stdout.strip()


class Bench:
    def __init__(self, binary: pathlib.Path, folder: pathlib.Path, stack: contextlib.ExitStack,
                 upstream_address: str = '') -> None:
        self.binary, self.folder, self.stack = binary, folder, stack
        self.upstream = services.Upstream(folder / 'upstream', tls_address=upstream_address)
        self.certificate, self.key = self.upstream.certificate, folder / 'upstream/key.pem'
        self.target = self.upstream.tls_address.replace('127.0.0.1', 'localhost')
        stack.callback(self.upstream.stop)
        self.upstream.start()

    def service(self, name: str) -> services.Service:
        service = services.Service(name, pathlib.Path(tempfile.mkdtemp(dir=self.folder)), [])
        self.stack.callback(service.stop, signal.SIGINT)
        return service

    def gateway(self, name: str, workload: Workload = DECLARED, binary: pathlib.Path | None = None,
                settings: str = '', folder: pathlib.Path | None = None, is_tunnel: bool = False,
                more_actions: str = '') -> Subject:
        folder = folder or pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        service = services.Gate(name, folder, self.upstream, (binary or self.binary).resolve())
        self.stack.callback(service.stop, signal.SIGINT)
        # An upstream's address is always intercepted, so a tunnelling gateway declares an unused one.
        address = services.free_address() if is_tunnel else self.upstream.tls_address
        alias, tunnel = (address, f', tunnel: ["{self.target}"]') if is_tunnel else (self.target, '')
        listeners = (f'listen: 127.0.0.1:0\nproxy: {{listen: "{service.address}"{tunnel}}}' if workload.is_proxy else
                     f'listen: {service.address}\ntls: {{certificate: {self.certificate}, key: {self.key}}}')
        (folder / 'gate.yaml').write_text('\n'.join([
            'version: 2', listeners, f'admin: {service.admin}', f'data: {folder}/data', 'upstreams:',
            f'  default: {{url: "https://{address}", ca_file: {self.certificate},',
            # Like Squid's, its upstream connections stay open between rounds, and outlast a stalled worker.
            f'            hosts: ["{alias}"], idle_timeout: 1m, connect_timeout: 30s}}',
            'actions:', f'  payments: {{{workload.action}}}', f'  {more_actions}', settings]))
        service.start()
        subject = Subject(service, self.certificate, workload=workload)
        subject.key = subject.command('key', 'create', '--account', 'bench', '--agent', 'bot')
        if workload.is_proxy and not is_tunnel:
            subject.ca = folder / 'ca.pem'
            subject.ca.write_text(services.get(service.address, '/.counterfoil/ca.pem')[1])
        return subject

    def start_peer(self, service: services.Service, ca: pathlib.Path) -> Subject:
        service.start(service.address, f'http://{self.upstream.address}/', 201)
        time.sleep(1)  # for Squid's second worker
        assert service.process
        service.pids = services.family(service.process.pid)
        return Subject(service, ca)

    def mitmproxy(self) -> Subject:
        service = self.service('mitmproxy')
        service.command = ['mitmdump', '--quiet', '--listen-host', '127.0.0.1', '-p', service.address.split(':')[1],
                           '--set', f'confdir={service.folder}', '--set', 'connection_strategy=lazy',
                           '--set', f'ssl_verify_upstream_trusted_ca={self.certificate}']
        return self.start_peer(service, service.folder / 'mitmproxy-ca-cert.pem')

    def squid(self) -> Subject:
        service = self.service('Squid')
        file, ca = service.folder / 'squid.conf', service.folder / 'ca.pem'
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=Squid', '-out', ca,
                        '-keyout', ca], capture_output=True, check=True)
        file.write_text(SQUID.format(address=service.address, certificate=self.certificate, ca=ca))
        for path in self.folder, service.folder, ca:  # it gives up root
            path.chmod(0o755)
        service.command = ['squid', '--foreground', '-n', f'counterfoilbench{os.getpid()}', '-f', file]
        return self.start_peer(service, ca)

    def drive(self, subject: Subject, connections: int, seconds: float, writes: int = UNLIMITED,
              when_warm: Callable[[], object] = lambda: None) -> Sample:
        """Runs the client until either limit. The counters are per write, and leave out each connection's first."""
        options = {'port': int(subject.service.address.split(':')[1]), 'target': self.target, 'ca': str(subject.ca),
                   'key': subject.key, 'connections': connections, 'seconds': seconds, 'writes': writes,
                   'isProxy': subject.workload.is_proxy, 'isTask': subject.workload.is_task,
                   'isKeyed': subject.workload.is_keyed, 'task': subject.workload.task,
                   'path': subject.workload.path}
        with subprocess.Popen(['node', ROOT / 'bench/fleet_load.mjs', json.dumps(options)], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) as client:
            assert client.stdout
            client.stdout.readline()
            when_warm()
            before = subject.counters()
            print('start', file=client.stdin, flush=True)
            result = json.loads(client.stdout.readline())
            time.sleep(DEFERRED_WORK_S)
            used = subject.used_since(before, result['writes'])
        return {**result, **used, 'rate': result['writes'] / result['seconds']}

    def load(self, subject: Subject, connections: int = CONNECTIONS, seconds: float = UNLIMITED,
             writes: int = UNLIMITED, when_warm: Callable[[], object] = lambda: None) -> Sample:
        """As drive(), and checks that each write had one effect."""
        effects = self.upstream.count()
        sample = self.drive(subject, connections, seconds, writes, when_warm)
        assert self.upstream.count() - effects == sample['effects']
        return sample

    def report_rates(self, rounds: int, seconds: float) -> None:
        subjects = [self.mitmproxy(), self.squid(),
                    self.gateway('reverse proxy, keyed', dataclasses.replace(KEYED, is_proxy=False)),
                    self.gateway('proxy, keyed', KEYED), self.gateway('proxy, declared')]
        print_rounds({'rate': 'Writes/s', 'cpu': 'CPU µs'},
                     take_turns(by_name(subjects), rounds, lambda each: self.load(each, seconds=seconds)), [])
        stop(subjects)

    def report_memory(self) -> None:
        subjects = [self.mitmproxy(), self.squid(), self.gateway('proxy')]
        if resource.getrlimit(resource.RLIMIT_NOFILE)[1] > TUNNEL_FILES:
            subjects.append(self.gateway('proxy.tunnel', is_tunnel=True))
        else:
            print(f'proxy.tunnel: not measured; it needs a limit of over {TUNNEL_FILES} open files')
        for subject in subjects:
            self.load(subject, AGENTS, 0)
            print(f'{subject.service.name}: {AGENTS} agents, all writing at once, in '
                  f'{subject.service.peak_kib() / 1024:.0f} MiB', flush=True)


def by_name(subjects: Sequence[Subject]) -> dict[str, Subject]:
    return {subject.service.name: subject for subject in subjects}


def stop(subjects: Sequence[Subject]) -> None:
    for subject in subjects:
        subject.service.stop(signal.SIGINT)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=pathlib.Path, default=ROOT / 'build/counterfoil')
    parser.add_argument('--directory', type=pathlib.Path, default='/var/tmp', help='for the data; must be on a disk')
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--seconds', type=float, default=5)
    options = parser.parse_args()
    with host.workspace(options.directory) as (folder, stack):
        bench = Bench(options.binary.resolve(), folder, stack)
        bench.report_rates(options.rounds, options.seconds)
        bench.report_memory()


if __name__ == '__main__':
    main()
