"""Jobs that fail and restart under `run --task ID` end as they do directly, but charge once.

etcd and Vault are real, AWS is boto3 with moto, and the shop that takes the charges is a mock.
"""
import contextlib
import json
import pathlib
import subprocess
import uuid

import pytest

from comparison.faults import SECONDS
from comparison.restarted_jobs import FAILED, LOCKED
from comparison.test_aws import Moto
from comparison.test_kubectl import Etcd
from comparison.test_vault import TOKEN, Vault
from comparison.trial import PATH
from harness.run import Shell
from harness.upstream import Upstream, behaviour
from harness.waiting import eventually
from servers import START_SECONDS

PROGRAM = ('python', pathlib.Path(__file__).with_name('restarted_jobs.py'))
BY_ORDER = {'upstream': 'shop', 'unique': {'per': 'task', 'by': ['order']}, 'may_differ': ['memo']}
ACTIONS = {
    'charge': {'route': 'POST /charges', **BY_ORDER},
    'call': {'route': 'POST /rpc', 'operation': 'charge', **BY_ORDER},
    'send': {'route': 'POST /', 'operation': 'SendMessage', 'upstream': 'moto',
             'unique': {'per': 'task', 'by': ['QueueUrl', 'MessageBody']}},
}
ROWS = 15000  # 1.5 MB, which is more than the gateway stores
# The restart's exit status and output, and the final state.
ENDINGS = {
    'VaultRollback': (0, '', ['v2', 4]),
    'VaultSecretId': (0, '', 2),
    'EtcdValue': (0, '', 'new'),
    'EtcdLease': (0, '', 'registered'),
    'SsmRollback': (0, '', ['v2', 4]),
    'DynamoLock': (0, 'job', 'free'),
    'DynamoLockTaken': (LOCKED, '', 'other'),
    'Ec2Stop': (0, 'stopped', 'running'),
    'SqsQueue': (0, '', ['done']),
    'SqsLongPolls': (0, '[] [] []', []),
    'RpcError': (0, 'published', None),
    'LargeResult': (0, str(ROWS), None),
}


class Shop(Upstream):
    def __init__(self):
        super().__init__()
        self.charges, self.publications = [], []
        self.route('/charges', self.charge)
        self.route('/rpc', self.rpc)
        self.route('/sql', lambda _: {'rows': ['x' * 100] * ROWS})

    def route(self, path, respond):
        self.always(path, behaviour(lambda exchange: exchange.answer(
            200, [('Content-Type', 'application/json')], json.dumps(respond(exchange.request.json())).encode())))

    def charge(self, fields):
        self.charges.append(fields['order'])
        return {'id': len(self.charges)}

    def rpc(self, call):
        reply, order = {'jsonrpc': '2.0', 'id': call['id']}, call['params']['order']
        if call['method'] == 'charge':
            return {**reply, 'result': self.charge(call['params'])}
        self.publications.append(order)
        if self.publications.count(order) == 1:
            return {**reply, 'error': {'code': -32000, 'message': 'busy'}}
        return {**reply, 'result': 'published'}


class Trial:
    """One job with resources of its own: under `run` if it has options for it, and otherwise directly."""

    def __init__(self, shell, observer, job, options=()):
        self.shell, self.observer, self.job, self.options = shell, observer, job, options
        self.name = f't{uuid.uuid4().hex[:12]}'

    def observe(self, method):
        print(self.job, self.name, method, file=self.observer.stdin, flush=True)
        return json.loads(self.observer.stdout.readline())

    def start(self, which):
        command = (*PROGRAM, self.job, self.name, which)
        if self.options:
            command = self.shell.argv(('--task', self.name, *self.options), command)
        ran = subprocess.run(command, cwd=self.shell.home, env=self.shell.variables, stdin=subprocess.DEVNULL,
                             capture_output=True, text=True, timeout=SECONDS)
        self.report = ran.stderr
        print(ran.stderr)
        return ran.returncode, ran.stdout.strip()

    def fail_and_restart(self):
        assert self.observe('prepare') is None
        assert self.start('first')[0] == FAILED
        assert self.observe('between') is None
        return *self.start('restart'), self.observe('state')


@pytest.fixture(scope='module')
def shop():
    server = Shop()
    yield server
    server.stop()


@pytest.fixture(scope='module')
def shell(tmp_path_factory, shop):
    with Etcd() as etcd, Vault() as vault, Moto() as moto, contextlib.ExitStack() as cleanup:
        eventually(vault.is_ready, START_SECONDS, 'a ready Vault')
        shell = Shell(tmp_path_factory.mktemp('home'))
        cleanup.callback(shell.stop)
        for name, server in {'ETCD': etcd, 'VAULT': vault, 'MOTO': moto, 'SHOP': shop}.items():
            shell.variables[name] = f'http://127.0.0.1:{server.port}'
        shell.variables.update(PATH=PATH, VAULT_TOKEN=TOKEN, AWS_EC2_METADATA_DISABLED='true')
        yield shell


@pytest.fixture(scope='module')
def observer(shell):
    with subprocess.Popen(PROGRAM, env=shell.variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as process:
        yield process


@pytest.fixture(scope='module')
def options(shell):
    upstreams = {name.lower(): {'url': shell.variables[name], 'same_user': True, 'timeout': f'{SECONDS}s'}
                 for name in ('ETCD', 'VAULT', 'MOTO', 'SHOP')}
    return shell.configure(version=2, upstreams=upstreams, actions=ACTIONS)


@pytest.mark.parametrize('job', ENDINGS)
def test_restart_ends_as_directly_but_charges_once(shell, observer, shop, options, job):
    """The restart has a new token and another memo. A job that finds its lock taken never reaches its charge."""
    direct, named = Trial(shell, observer, job), Trial(shell, observer, job, options)
    assert direct.fail_and_restart() == ENDINGS[job], 'the job itself is wrong'
    assert named.fail_and_restart() == ENDINGS[job]
    assert shop.charges.count(direct.name) == (1 if ENDINGS[job][0] == LOCKED else 2)
    assert shop.charges.count(named.name) == 1


def test_one_operation_of_an_endpoint_is_declared(shell, observer, options):
    check_messages(shell, observer, options)


def check_messages(shell, observer, options):
    """The lock and the messages are all `POST /`."""
    direct, named = Trial(shell, observer, 'SqsCharges'), Trial(shell, observer, 'SqsCharges', options)
    assert direct.fail_and_restart() == named.fail_and_restart() == ENDINGS['DynamoLock']
    assert direct.observe('messages') == ['a', 'b', 'b', 'c']
    assert named.observe('messages') == ['a', 'b', 'c']
