"""The enclosing runs, and the hosts that they name."""
from __future__ import annotations

import os
import posix  # test tools replace the functions of `os`

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

DESCRIPTION = os.environ.get('COUNTERFOIL_HOOK', '')
LOOPBACK = '127.0.0.1'
WEB_PORTS = (80, 443)
# Protocols that start with TLS and are not HTTP: mail, LDAP, DNS, FTP, AMQP, Redis, syslog, IRC, MQTT, Kafka, MongoDB.
OTHER_TLS_PORTS = (465, 993, 995, 636, 853, 990, 5671, 6379, 6380, 6514, 6697, 8883, 9093, 27017)
CONTACTS_MAX = 256
UPDATES_BYTES_MAX = 512 * 1024
runs: list[Run] = []
contacts: set[str] = set()


class Run:
    def __init__(self, entry: str) -> None:
        port, self.secret, pid, self.pipe, hosts, ca = entry.split(' ')[:6]
        self.port, self.pid = int(port), int(pid)
        self.set_lists(hosts, ca)
        self.updates = self.pipe + '.updates' if ' updates=1' in entry else ''
        self.last_update = b''
        self.url = 'http://counterfoil:%s@%s:%s' % (self.secret, LOOPBACK, port)

    def set_lists(self, hosts: str, ca: str) -> None:
        self.hosts = {(each.rpartition(':')[0], int(each.rpartition(':')[2])) for each in hosts.split(',') if each}
        self.names = {name for name, _ in self.hosts}
        self.suffixes = [(name[1:], number) for name, number in self.hosts if name.startswith('*.')]
        self.authorities = ca.split(',') if ca else []

    def read_updates(self) -> None:
        file = posix.open(self.updates, os.O_RDONLY)
        try:
            text = posix.read(file, UPDATES_BYTES_MAX)
        finally:
            posix.close(file)
        if text != self.last_update:
            self.set_lists(*text.decode().split(' ')[:2])
            self.last_update = text

    def lists(self, name: str, port: int) -> bool:
        return (name, port) in self.hosts or any(name.endswith(suffix) and port == own for suffix, own in self.suffixes)

    def is_live(self, contact: str = '') -> bool:
        try:
            pipe = posix.open(self.pipe, os.O_WRONLY | os.O_NONBLOCK)
            try:
                if contact:
                    posix.write(pipe, (self.secret + ' ' + contact + '\n').encode())
            finally:
                posix.close(pipe)
        except OSError as error:
            import errno
            # Other errors, such as a lack of descriptors, say nothing about the run.
            return error.errno not in (errno.ENOENT, errno.ENXIO) and os.path.exists('/proc/%d' % self.pid)
        return True

    def is_listening(self) -> bool:
        """After its command, a run still tunnels other hosts, and then deletes its directory."""
        parent, _, name = self.pipe.rpartition('/')
        return self.is_live() or (posix.access('%s/counterfoil-run-%s' % (parent, name), os.F_OK)
                                  and not posix.access(self.pipe, os.F_OK))  # a run that was killed leaves both

    def require_live(self) -> None:
        if not self.is_live():
            import errno
            raise OSError(errno.ECONNREFUSED, 'counterfoil run: the run has ended; start the program under a new one')


class Address(str):
    """A resolved address that remembers its name. Other names may share the address."""
    name = ''

    def __reduce__(self) -> Any:
        return str, (str(self),)


def name_of(host: Any) -> str:
    """The name that the client gave, as a run lists it; or ''."""
    import _socket
    if isinstance(host, Address):
        return host.name
    try:
        name = host.decode() if isinstance(host, bytes) else str.__str__(host)
        if ':' in name:
            return _socket.inet_ntop(_socket.AF_INET6, _socket.inet_pton(_socket.AF_INET6, name))
        return (name if name.isascii() else name.encode('idna').decode()).lower().rstrip('.')
    except (OSError, TypeError, ValueError):
        return ''


def is_address(name: str) -> bool:
    return ':' in name or name.replace('.', '').isdigit()


def current_runs() -> list[Run]:
    for run in runs:
        try:
            if run.updates:
                run.read_updates()
        except (OSError, TypeError, ValueError):
            pass
    return runs


def is_named(name: str) -> bool:
    return any(name in run.names or any(name.endswith(suffix) for suffix, _ in run.suffixes) for run in current_runs())


def find_run(name: str, port: int, is_http: bool = False) -> Run | None:
    may_be_http = is_http or port not in OTHER_TLS_PORTS
    for run in current_runs():
        if run.lists(name, port) or may_be_http and (name, 0) in run.hosts:
            return run
    return None


def authority(name: str, port: int) -> str:
    return ('[%s]:%d' if ':' in name else '%s:%d') % (name, port)


def split_authority(text: str, default_port: int) -> tuple[str, int]:
    host, _, port = text.rpartition(':')
    if not (host and port.isdecimal()):
        return name_of(text.strip('[]')), default_port
    return name_of(host.strip('[]')), int(port)


def report_direct(name: str, port: int, reason: str) -> None:
    run, line = find_run(name, port, True), authority(name, port) + ' ' + reason
    if run and line not in contacts:
        contacts.add(line)
        run.is_live(line)


def report_contact(name: str, port: int) -> None:
    contact = authority(name, port)
    if contact not in contacts and len(contacts) < CONTACTS_MAX and all(port != run.port for run in runs):
        contacts.add(contact)
        runs[0].is_live(contact)
