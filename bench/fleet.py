"""Measures the proxy listener beside mitmproxy, Squid and the gateway's reverse proxy. Use `make bench-fleet`.

Each decrypts the client's HTTPS and sends the write to nginx over verified HTTPS, which counts it. The peers neither
authenticate, log nor store anything. The gateways have their default settings and an action for the write.
"""
import argparse
import contextlib
import dataclasses
import json
import pathlib
import resource
import signal
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator

import services

ROOT = pathlib.Path(__file__).resolve().parents[1]
CONNECTIONS, AGENTS = 64, 2000
RULES = """
accounts: {from: key}
undeclared: record
actions:
  tickets.create: {route: POST /slow/tickets}
"""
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


@dataclasses.dataclass
class Subject:
    service: services.Service
    address: str
    ca: pathlib.Path
    key: str = ''
    is_proxy: bool = True
    is_task: bool = False


class Bench:
    def __init__(self, binary: pathlib.Path, folder: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.binary, self.folder, self.stack = binary, folder, stack
        # Only /slow/ reads the body first. After an earlier response, Squid would close its upstream connection.
        self.upstream = services.Upstream(folder / 'upstream', slow_seconds=0)
        self.certificate, self.key = self.upstream.certificate, folder / 'upstream/key.pem'
        self.target = self.upstream.tls_address.replace('127.0.0.1', 'localhost')
        stack.callback(self.upstream.stop)
        self.upstream.start()

    def service(self, name: str) -> services.Service:
        service = services.Service(name, pathlib.Path(tempfile.mkdtemp(dir=self.folder)), [])
        self.stack.callback(service.stop, signal.SIGINT)
        return service

    def gateway(self, name: str, is_proxy: bool = True, is_task: bool = False, is_tunnel: bool = False) -> Subject:
        service, admin = self.service(name), services.free_address()
        file, ca = service.folder / 'gate.yaml', self.certificate
        host, tunnel = ('unused.invalid', f', tunnel: ["{self.target}"]') if is_tunnel else (self.target, '')
        listeners = (f'listen: 127.0.0.1:0\nproxy: {{listen: "{service.address}"{tunnel}}}' if is_proxy else
                     f'listen: {service.address}\ntls: {{certificate: {self.certificate}, key: {self.key}}}')
        file.write_text(f'{listeners}\nadmin: {admin}\ndata: {service.folder}/data{RULES}upstreams:\n  default: '
                        f'{{url: "https://{self.upstream.tls_address}", ca_file: {ca}, hosts: ["{host}"]}}\n')
        service.command = [self.binary, 'serve', '--config', file]
        service.start(admin, '/readyz', 200)
        key = subprocess.run([self.binary, 'key', 'create', '--config', file, '--account', 'bench', '--agent', 'bot'],
                             text=True, check=True, capture_output=True).stdout.strip()
        if is_proxy and not is_tunnel:
            ca = service.folder / 'ca.pem'
            ca.write_text(services.get(service.address, '/.counterfoil/ca.pem')[1])
        return Subject(service, service.address, ca, key, is_proxy, is_task)

    def start_peer(self, service: services.Service, ca: pathlib.Path) -> Subject:
        service.start(service.address, f'http://{self.upstream.address}/', 201)
        time.sleep(1)  # for Squid's second worker
        assert service.process
        service.pids = services.family(service.process.pid)
        return Subject(service, service.address, ca)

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
        service.command = ['squid', '--foreground', '-n', 'counterfoilbench', '-f', file]
        return self.start_peer(service, ca)

    @contextlib.contextmanager
    def load(self, subject: Subject, connections: int, seconds: float) -> Iterator[tuple[float, float]]:
        """Gives the writes per second and the CPU µs of each, while the connections are still open."""
        options = {'port': int(subject.address.split(':')[1]), 'target': self.target, 'ca': str(subject.ca),
                   'key': subject.key, 'connections': connections, 'seconds': seconds, 'isProxy': subject.is_proxy,
                   'isTask': subject.is_task}
        effects, cpu_us = self.upstream.count(), subject.service.cpu_us()
        with subprocess.Popen(['node', ROOT / 'bench/fleet_load.mjs', json.dumps(options)], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as client:
            assert client.stdout
            result = json.loads(client.stdout.readline())
            assert self.upstream.count() - effects == result['writes']
            yield result['writes'] / result['seconds'], (subject.service.cpu_us() - cpu_us) / result['writes']

    def report_rates(self, rounds: int, seconds: float) -> None:
        subjects = [self.mitmproxy(), self.squid(), self.gateway('reverse proxy, keyed', is_proxy=False),
                    self.gateway('proxy, keyed'), self.gateway('proxy, keyless in tasks', is_task=True)]
        samples: dict[str, list[tuple[float, float]]] = {subject.service.name: [] for subject in subjects}
        for subject in subjects * rounds:
            with self.load(subject, CONNECTIONS, seconds) as sample:
                samples[subject.service.name].append(sample)
        medians = {name: [statistics.median(column) for column in zip(*rows)] for name, rows in samples.items()}
        for name, (rate, cpu_us) in medians.items():
            print(f'{name}: {rate:.0f} writes/s, {cpu_us:.0f} µs of CPU each; {rate / medians["mitmproxy"][0]:.1f} of '
                  f'mitmproxy, {rate / medians["reverse proxy, keyed"][0]:.2f} of the reverse proxy', flush=True)
        for subject in subjects:
            subject.service.stop(signal.SIGINT)

    def report_memory(self) -> None:
        for subject in (self.mitmproxy(), self.squid(), self.gateway('proxy', is_task=True),
                        self.gateway('proxy.tunnel', is_tunnel=True)):
            with self.load(subject, AGENTS, 0):
                print(f'{subject.service.name}: {AGENTS} agents, all writing at once, in '
                      f'{subject.service.peak_kib() / 1024:.0f} MiB', flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=pathlib.Path, default=ROOT / 'build/counterfoil')
    parser.add_argument('--directory', help='where the data directories go; it should be on a real disk')
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--seconds', type=float, default=5)
    options = parser.parse_args()
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix='counterfoil-bench-', dir=options.directory))
        bench = Bench(options.binary.resolve(), pathlib.Path(folder).resolve(), stack)
        bench.report_rates(options.rounds, options.seconds)
        bench.report_memory()


if __name__ == '__main__':
    main()
