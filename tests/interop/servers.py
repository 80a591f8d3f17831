"""Real Gitea, Varnish, nginx and Traefik as child processes on loopback. A missing program fails the test."""
import json
import os
import pathlib
import pwd
import shutil
import signal
import subprocess
import tempfile

from harness.client import Closed, Connection
from harness.gate import ROOT
from harness.ports import reserve
from harness.waiting import eventually

START_SECONDS = 180

GITEA_CONFIG = """
RUN_USER = {user}
WORK_PATH = {directory}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
ROOT_URL = {public_url}/
DISABLE_SSH = true
OFFLINE_MODE = true
{https}
[database]
DB_TYPE = sqlite3
SQLITE_TIMEOUT = 60000
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
"""

NGINX_CONFIG = """
daemon off;
pid nginx.pid;
{directives}
events {{}}
http {{
  access_log off;
  client_body_temp_path body;
  proxy_temp_path proxy;
  fastcgi_temp_path fastcgi;
  uwsgi_temp_path uwsgi;
  scgi_temp_path scgi;
  server {{
    listen 127.0.0.1:{port} ssl;
    ssl_protocols {protocol};
    ssl_certificate {certs.certificate};
    ssl_certificate_key {certs.key};
    location / {{
      proxy_pass http://127.0.0.1:{backend.port};
      proxy_http_version 1.1;
    }}
  }}
}}
error_log stderr notice;
"""


def installed(name):
    path = os.pathsep.join([str(ROOT / 'build-interop' / 'env' / 'bin'), os.environ['PATH'], '/usr/sbin'])
    program = shutil.which(name, path=path)
    assert program, f'{name} is not installed; `make test-interop` installs it'
    return program


def stop_process(process):
    process.terminate()
    try:
        process.wait(30)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


class Server:
    """A context manager that runs `start()` in a scratch directory, and cleans up even if that fails."""
    tls = process = None

    def __enter__(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix='counterfoil-interop-'))
        self.log = self.directory / 'server.log'
        self.port = reserve()
        try:
            self.start()
            eventually(self._responds, START_SECONDS, f'a response from {type(self).__name__}')
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        if self.process:
            stop_process(self.process)
        shutil.rmtree(self.directory)

    def spawn(self, *command, **options):
        with self.log.open('wb') as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options)

    def request(self, method, target, headers=(), body=None):
        with Connection(self.port, tls=self.tls, timeout=60) as connection:
            return connection.request(method, target, headers, body)

    def _responds(self):
        assert self.process.poll() is None, self.log.read_text()
        try:
            return self.request('GET', '/')
        except (OSError, Closed):
            return None


class Gitea(Server):
    """Has one user, alice, whose API token is `token`. Its links start with `public_url`.

    With `certs`, it serves HTTPS itself, under their name.
    """

    def __init__(self, public_url=None, certs=None):
        self.public_url, self.certs, self.https = public_url, certs, ''

    def start(self):
        if self.certs:
            self.public_url, self.tls = f'https://{self.certs.name}:{self.port}', self.certs.client()
            self.tls.check_hostname = False
            certificate, key = (shutil.copy(file, self.directory) for file in (self.certs.certificate, self.certs.key))
            self.https = f'PROTOCOL = https\nCERT_FILE = {certificate}\nKEY_FILE = {key}'
        program, user, options = installed('gitea'), pwd.getpwuid(os.geteuid()), {}
        if user.pw_uid == 0:
            # Gitea does not run as root, and another user may be unable to read the checkout.
            program, user = shutil.copy(program, self.directory), pwd.getpwnam('nobody')
            options = {'user': user.pw_uid, 'group': user.pw_gid, 'extra_groups': []}
        config = self.directory / 'app.ini'
        config.write_text(GITEA_CONFIG.format(user=user.pw_name, **vars(self)))
        for path in (self.directory, *self.directory.iterdir()):
            os.chown(path, user.pw_uid, -1)
        options.update(cwd=self.directory, env={'HOME': str(self.directory), 'USER': user.pw_name, 'PATH': os.defpath})

        def run(arguments):
            return subprocess.check_output([program, '-c', config, *arguments.split()], text=True,
                                           timeout=START_SECONDS, **options)

        run('migrate')
        run('admin user create --username alice --random-password --email alice@example.test '
            '--must-change-password=false')
        self.token = run('admin user generate-access-token -u alice --scopes all --raw').split()[-1]
        self.spawn(program, '-c', config, 'web', **options)

    def api(self, method, path, body=None):
        """Call Gitea directly, bypassing the gateway."""
        headers = {'Authorization': f'token {self.token}', 'Content-Type': 'application/json'}
        response = self.request(method, f'/api/v1{path}', headers, body and json.dumps(body).encode())
        assert response.status in (200, 201), response
        return response.json()


class Varnish(Server):
    """The built-in VCL in front of `backend`."""

    def __init__(self, backend, timeout_seconds=60):
        self.backend, self.timeout_seconds = backend, timeout_seconds

    def start(self):
        self.spawn(installed('varnishd'), '-F', '-j', 'none', '-T', 'none', '-n', self.directory / 'work',
                   '-a', f'127.0.0.1:{self.port}', '-b', f'127.0.0.1:{self.backend.port}', '-s', 'malloc,16m',
                   '-p', 'vsl_space=1m', '-p', f'first_byte_timeout={self.timeout_seconds}')


class Nginx(Server):
    """Terminates TLS in front of `backend`, with a master process and one worker."""

    def __init__(self, backend, certs, protocol, directives=''):
        self.directives = directives
        self.backend, self.certs, self.protocol, self.tls = backend, certs, protocol, certs.client()

    def start(self):
        (self.directory / 'nginx.conf').write_text(NGINX_CONFIG.format(**vars(self)))
        self.spawn(installed('nginx'), '-p', self.directory, '-e', 'stderr', '-c', 'nginx.conf')

    def reload(self, until='exited with code'):
        """Reload gracefully and wait for a log message: by default, that the old worker has exited."""
        before = self.log.read_text().count(until)
        self.process.send_signal(signal.SIGHUP)
        eventually(lambda: self.log.read_text().count(until) > before, 60, 'the reload')


class Traefik(Server):
    """Balances over `gateways`. Each is a service of its own, because its admin port differs."""

    def __init__(self, *gateways):
        self.gateways = gateways

    def start(self):
        services = {f'gateway-{each.port}': {'loadBalancer': {
            'servers': [{'url': f'http://127.0.0.1:{each.port}'}],
            'healthCheck': {'path': '/readyz', 'port': each.admin_port, 'interval': '1s'}}} for each in self.gateways}
        services['all'] = {'weighted': {'healthCheck': {}, 'services': [{'name': name} for name in services]}}
        routers = {'all': {'rule': 'PathPrefix(`/`)', 'service': 'all'}}
        file = self.directory / 'routes.yaml'
        file.write_text(json.dumps({'http': {'routers': routers, 'services': services}}))
        self.spawn(installed('traefik'), '--global.checkNewVersion=false', '--global.sendAnonymousUsage=false',
                   f'--entryPoints.web.address=127.0.0.1:{self.port}', f'--providers.file.filename={file}', env={})

    def _responds(self):
        response = super()._responds()
        return response and response.status == 200
