"""Several gateways on one database."""
import contextlib
import json
import signal
import urllib.parse

from harness.gate import Gate, command
from harness.metrics import sample
from harness.postgres import sql, write_key
from harness.versions import Attempts, Version
from harness.waiting import eventually

WAIT = {'Prefer': 'wait=60'}  # longer than the client's timeout, so only a wake-up can end it


class Cluster:
    def __init__(self, directory, url, upstream, file_version=None, **settings):
        self.directory, self.url, self.gateways = directory, url, []
        self.version, self.attempts = file_version or Version.default, Attempts()
        self.settings = {'store': url, 'master_key': {'file': write_key(directory / 'master.key')}, 'threads': 1,
                         'upstreams': {'default': {'url': upstream.url}}, 'tokens': {'max_wait': '60s'},
                         'audit': {'checkpoint_interval': '100ms'}, **settings}

    def config(self, data, **settings):
        merged = {**self.settings, 'data': str(data), **settings}
        return json.dumps({name: value for name, value in merged.items() if value is not None})

    def add(self, data=None, options=(), **settings):
        directory = self.directory / f'gateway{len(self.gateways)}'
        data = data or directory / 'data'
        self.gateways.append(Gate(directory, config=self.config(data, **settings), data=data, options=options,
                                  version=self.version, attempts=self.attempts))
        self.gateways[-1].secrets.add(urllib.parse.urlsplit(self.url).password)
        return self.gateways[-1]

    def start(self, **settings):
        return self.add(**settings).start()

    def refusal(self, **settings):
        """The output of a gateway that must not start."""
        gateway = self.add(**settings).launch()
        assert gateway.wait_exit() in (1, 2) and not gateway.stdout
        return gateway.tail()

    def reload(self, gateway, **settings):
        since = len(gateway.log)
        gateway.reload(self.config(gateway.data, **settings))
        gateway.wait_log('"reloaded"', since)

    def sql(self, statement):
        return sql(self.url, statement)

    def log_size(self):
        """Waits until no audit entry is pending."""
        eventually(lambda: self.sql('SELECT count(*) FROM counterfoil.audit_pending') == '0')
        return int(self.sql('SELECT coalesce(sum(length(leaves)), 0) / 32 FROM counterfoil.audit_chunk'))

    def entries(self, gateway):
        """The whole audit log, once this gateway has signed it. It must verify."""
        size = self.log_size()
        eventually(lambda: sample(gateway, 'audit_entries_published_total') >= size)
        verified = command('audit', 'verify', gateway.data / 'audit', '--vkey', self.verifier_key())
        assert verified.returncode == 0, verified
        return [json.loads(line) for line in cli(gateway, 'audit', 'show', '--json').splitlines()]

    def verifier_key(self):
        return (self.gateways[0].data / 'keys' / 'audit.vkey').read_text().strip()

    def stop(self):
        with contextlib.ExitStack() as stack:
            for gateway in self.gateways:
                stack.callback(gateway.stop)


def cli(gateway, *arguments):
    done = command(*arguments, '--config', gateway.config_file)
    assert done.returncode == 0, done
    return done.stdout


@contextlib.contextmanager
def paused(gateway):
    gateway.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        gateway.process.send_signal(signal.SIGCONT)


def assert_shared(first, second, upstream, key='shared'):
    created = first.post(f'/{key}', key)
    replayed = second.post(f'/{key}', key)
    assert (created.status, replayed.outcome, replayed.body) == (201, 'replayed', created.body)
    assert upstream.effects(f'/{key}') == 1
