"""The jobs of ../test_restarts.py under version 1, which replays a task's writes by their order."""
import re
import uuid

import pytest

from comparison.test_restarts import ENDINGS, Trial, check_messages, observer, shell, shop

__all__ = ['observer', 'shell', 'shop']

HOST = '--host', '127.0.0.1'
# The line that names what a restart without --only did not send.
WITHHELD = {
    'VaultRollback': '/secret/data/.*undone',
    'VaultSecretId': '/secret-id: replayed',
    'EtcdValue': '/kv/range: replayed',
    'EtcdLease': '/lease/grant: replayed',
    'SsmRollback': 'PutParameter.*undone',
    'DynamoLockTaken': 'PutItem replayed',
    'Ec2Stop': 'StopInstances replayed',
    'SqsQueue': 'CreateQueue.*undone',
}


@pytest.mark.parametrize('job', WITHHELD)
def test_report_of_an_unnamed_restart_has_a_remedy(shell, observer, shop, job, monkeypatch):
    """The charge is identical here. A job that fails before its charge gets that pattern from its user."""
    monkeypatch.setitem(shell.variables, 'SEED', uuid.uuid4().hex)
    trial = Trial(shell, observer, job, (*HOST, '--exact'))
    trial.fail_and_restart()
    assert re.search(WITHHELD[job] + '.*--only', trial.report)
    advised = re.findall("/charges: .*--only '(.*?)'", trial.report)
    trial.options = *HOST, '--only', advised[0] if advised else 'POST /charges'
    assert (*trial.start('restart'), trial.observe('state')) == ENDINGS[job]
    assert shop.charges.count(trial.name) == 1


def test_one_operation_of_an_endpoint_is_named_without_fields(shell, observer):
    check_messages(shell, observer, (*HOST, '--only', 'op:SendMessage'))
