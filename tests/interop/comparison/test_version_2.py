"""With a version 2 file that ignores no header, a restart of boto3 or Stripe's SDK is replayed."""
import pathlib

import pytest

from comparison.faults import SECONDS
from comparison.test_aws import moto
from comparison.test_stripe import Stripe
from comparison.trial import PATH
from harness.run import Shell
from harness.upstream import Upstream
from servers import installed

__all__ = ['moto']

HERE = pathlib.Path(__file__).parent
PER_TASK = {'unique': {'per': 'task'}}


@pytest.fixture
def shell(tmp_path, certs):
    shell = Shell(tmp_path)
    shell.variables.update(PATH=PATH, SSL_CERT_FILE=str(certs.ca))
    yield shell
    shell.stop()


def run_twice(shell, upstream, actions, *command):
    options = '--task', 'job', *shell.configure(version=2, upstreams={'default': upstream}, actions=actions)
    first, second = (shell.under(options, command, seconds=SECONDS) for _ in range(2))
    assert (first.returncode, second.returncode, second.stdout) == (0, 0, first.stdout), first.stderr + second.stderr
    assert f', {len(actions)} replayed' in second.stderr, second.stderr


def test_boto3(shell, moto):
    """The restart has new signatures, invocation IDs and client tokens. A second write would get a new ID."""
    url = f'http://127.0.0.1:{moto.port}'
    shell.variables.update(moto.prepare('restarted', shell.home, url), NAME='restarted')
    actions = {'send': {'route': 'POST /', 'operation': 'SendMessage', 'unique': {'by': ['QueueUrl', 'MessageBody']}},
               'volume': {'route': 'POST /', 'operation': 'CreateVolume', **PER_TASK},
               'upload': {'route': 'PUT /{bucket}/{key}', **PER_TASK}}
    run_twice(shell, {'url': url}, actions, 'python', HERE / 'aws_writes.py')
    assert moto.state('restarted')['messages'] == 1


@pytest.mark.parametrize('profile', [{}, {'profile': 'stripe'}], ids=['plain', 'profile'])
def test_stripe(request, shell, certs, profile):
    """The restart has a new idempotency key."""
    api = Upstream(certs.server())
    request.addfinalizer(api.stop)
    api.default = Stripe()
    url = f'https://{certs.name}:{api.port}'
    shell.variables.update(STRIPE_URL=url, NAME='order-49')
    run_twice(shell, {'url': url, **profile},
              {'pay': {'route': 'POST /v1/payment_intents', 'unique': {'by': ['description']}}},
              installed('node'), HERE / 'pay.mjs')
    assert api.effects() == 1
