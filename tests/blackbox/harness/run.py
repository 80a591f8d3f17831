"""Commands under `counterfoil run`, and a proxy that stands for the user's own."""
import base64
import contextlib
import json
import os
import pathlib
import re
import socket
import socketserver
import ssl
import subprocess
import threading
import urllib.parse

from harness.mcp import Host, check_sanitizers
from harness.postgres import ON_POSTGRES, with_store
from harness.waiting import WAIT_SECONDS, eventually
from harness.walk import EARLY_LINE

INHERITED = ('PATH', 'LD_PRELOAD', 'ASAN_OPTIONS', 'UBSAN_OPTIONS', 'TSAN_OPTIONS', 'COUNTERFOIL_KEEP_GATEWAY')
PRINT_AND_WAIT = ('sh', '-c', 'env; echo; read -r line; exit 0')
SYSTEM_ROOTS = pathlib.Path('/etc/ssl/certs/ca-certificates.crt')


class Shell(Host):
    """Starts runs in a clean environment, so that the machine's own proxy and CA variables do not matter.

    With `settings`, a run whose options lead to no file gets a version 2 file with those settings.
    A run without any option stays without a file.
    """

    def __init__(self, home, settings=None):
        super().__init__(home)
        self.processes, self.settings = [], settings
        (home / 'tmp').mkdir()
        self.variables = {name: os.environ[name] for name in INHERITED if name in os.environ}
        self.variables.update(HOME=str(home), TMPDIR=str(home / 'tmp'))

    def use(self, clock):
        super().use(clock)
        self.variables.update(clock.env)

    def declare(self, name='counterfoil', /, **settings):
        """Writes the version 2 file NAME.yaml, and returns the options that select it."""
        file = self.home / f'{name}.yaml'
        new = file.with_suffix('.new')  # a run that is starting may be reading the file
        new.write_text(with_store(json.dumps({'version': 2, 'data': str(self.data), **settings}), self.data))
        return '--config', new.replace(file)

    def with_file(self, options):
        if {'--config', '--data', '--gateway'} & set(options):
            return options
        if options and self.settings is not None:
            return *self.declare('default', **self.settings), *options
        return (*self.configure(version=2), *options) if ON_POSTGRES and options else options

    def argv(self, options, command):
        program = self.variables.get('FAULT_PROGRAM', self.binary)
        return [str(word) for word in (program, 'run', *self.with_file(options), '--', *command)]

    def start(self, options, command, env=None, **more):
        variables = {**self.variables, **{name: str(value) for name, value in (env or {}).items()}}
        streams = {'stdin': subprocess.PIPE, 'stdout': subprocess.PIPE, 'stderr': subprocess.PIPE, **more}
        self.processes.append(subprocess.Popen(self.argv(options, command), cwd=self.home, env=variables, text=True,
                                               **streams))
        return self.processes[-1]

    def finish(self, process, stdin=None, seconds=WAIT_SECONDS):
        stdout, stderr = process.communicate(stdin, timeout=seconds)
        check_sanitizers(stderr)
        return subprocess.CompletedProcess(process.args, process.returncode, stdout,
                                           stderr and EARLY_LINE.sub('', stderr))

    def under(self, options, command, env=None, stdin=None, seconds=WAIT_SECONDS):
        return self.finish(self.start(options, command, env), stdin, seconds)

    def open(self, *options, env=None):
        return Run(self, self.start(options, PRINT_AND_WAIT, env))

    def ask(self, *arguments):
        ran = self.run(*arguments, '--json')
        assert ran.returncode == 0, ran.stderr
        return json.loads(ran.stdout)

    def stop(self):
        for process in self.processes:
            process.kill()
            process.wait()
            for stream in filter(None, (process.stdin, process.stdout, process.stderr)):
                stream.close()
        super().stop()


class Run:
    """A run whose command waits. The test acts as that command, with its environment."""

    opened = []

    def __init__(self, shell, process):
        Run.opened.append(process)
        self.shell, self.process, self.env = shell, process, {}
        while line := process.stdout.readline().rstrip('\n'):
            name, _, self.env[name] = line.partition('=')
        assert self.env, process.stderr.read()
        proxy = urllib.parse.urlsplit(self.env['HTTPS_PROXY'])
        self.id, self.port, self.secret = self.env['COUNTERFOIL_RUN'], proxy.port, proxy.password
        self.authorization = 'Basic ' + base64.b64encode(f'{proxy.username}:{self.secret}'.encode()).decode()
        self.short_roots = {name: without_system_roots(self.env[name], shell.home / f'{self.id}-{name}.pem')
                            for name in ('CURL_CA_BUNDLE', 'SSL_CERT_FILE') if name in self.env}

    def end(self):
        """Returns the summary line, and keeps the lines below it in `report`."""
        summary, self.report = read_summary(self.shell.finish(self.process, '\n').stderr)
        return summary

    def kill(self):
        """Returns once its supervisor has noticed, and has given up the port."""
        self.process.kill()
        self.shell.finish(self.process)
        listening = f' 0100007F:{self.port:04X} 00000000:0000 0A '
        eventually(lambda: listening not in pathlib.Path('/proc/net/tcp').read_text())

    def curl(self, *arguments, wait=True):
        """Returns the status and body; or, without `wait`, the process."""
        process = subprocess.Popen(['curl', '-sS', '-w', '\n%{http_code}', *map(str, arguments)],
                                   env={**self.env, **self.short_roots}, stdout=subprocess.PIPE, text=True)
        self.shell.processes.append(process)
        if not wait:
            return process
        body, _, status = process.communicate(timeout=WAIT_SECONDS)[0].rpartition('\n')
        return int(status), body

    def send(self, data):
        sock = socket.create_connection(('127.0.0.1', self.port), WAIT_SECONDS)
        sock.sendall(data)
        return sock

    def tunnel(self, authority):
        sock = self.send(f'CONNECT {authority} HTTP/1.1\r\nProxy-Authorization: {self.authorization}\r\n\r\n'.encode())
        head = read_head(sock)
        assert head.startswith(b'HTTP/1.1 200 '), head
        return sock

    def context(self):
        context = ssl.create_default_context(cafile=self.short_roots['SSL_CERT_FILE'])
        context.verify_flags |= ssl.VERIFY_X509_STRICT  # the default from Python 3.13 on
        return context


def without_system_roots(bundle, copy):
    """Returns the path of a copy without the public CAs, which take a client far longer to parse than its request."""
    if not (SYSTEM_ROOTS.is_file() and os.path.isfile(bundle)):
        return bundle
    begin = '-----BEGIN '
    system = set(SYSTEM_ROOTS.read_text().split(begin))
    own = [begin + block for block in pathlib.Path(bundle).read_text().split(begin)[1:] if block not in system]
    copy.write_text(''.join(own))
    return str(copy) if own else bundle


def read_summary(stderr):
    """The last summary line, and the lines about requests below it, without their indentation."""
    summary, *report = stderr[stderr.rindex('counterfoil: run_'):].splitlines()
    about_the_run = '  Task ', '  Without a file, '
    return summary, [line.strip() for line in report if not line.startswith(about_the_run)]


def read_head(sock):
    head = b''
    while not head.endswith(b'\r\n\r\n') and (byte := sock.recv(1)):
        head += byte
    return head


def read_all(sock):
    with sock, sock.makefile('rb') as stream:
        return stream.read()


def pipe(source, destination):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            destination.sendall(data)
        destination.shutdown(socket.SHUT_WR)


class ProxyHandler(socketserver.BaseRequestHandler):
    def handle(self):
        head = read_head(self.request)
        if not head:
            return
        method, target, _ = head.decode().split(' ', 2)
        self.server.heads.append(head.decode())
        if not re.search(b'(?i:Proxy-Authorization): Basic ' + re.escape(base64.b64encode(b'ann:p@ss word')), head):
            self.request.sendall(b'HTTP/1.1 407 Sign in\r\nContent-Length: 0\r\n\r\n')
            return
        url = urllib.parse.urlsplit('//' + target if method == 'CONNECT' else target)
        with socket.create_connection(('127.0.0.1', url.port)) as server:
            if method == 'CONNECT':
                self.request.sendall(b'HTTP/1.1 200 OK\r\n\r\n')
            else:
                server.sendall(head.replace(target.encode(), url.path.encode(), 1))
            threading.Thread(target=pipe, args=(self.request, server), daemon=True).start()
            pipe(server, self.request)


class UserProxy(socketserver.ThreadingTCPServer):
    """Needs a password, and takes every host for 127.0.0.1."""
    daemon_threads = True

    def __init__(self):
        super().__init__(('127.0.0.1', 0), ProxyHandler)
        self.heads = []
        self.url = f'http://ann:p%40ss%20word@127.0.0.1:{self.server_address[1]}'
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def targets(self):
        return [' '.join(head.split()[:2]) for head in self.heads]

    def stop(self):
        self.shutdown()
        self.server_close()
