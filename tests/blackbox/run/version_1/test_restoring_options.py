"""The options that the upgrade notes and the guide give for a task's wrong guesses."""
import pytest

from . import test_named as named
from .test_task import without_key

pytestmark = without_key
start = named.start


@pytest.mark.parametrize('options, effects', [((), 1), (('--idempotent', 'POST /copy'), 2),
                                              (('--read', 'POST /copy'), 2), (('--only', 'POST /pay'), 2)])
def test_option_sends_a_replayed_write_again(start, plain, options, effects):
    start(task='t').result('/copy', {})
    start(*options, task='t').result('/copy', {})
    assert plain.effects() == effects


def test_business_key_replays_despite_a_new_key_header(start, plain):
    for key in 'k7f', 'q2z':
        assert start(*named.BY_INVOICE, task='t').pay(headers={'X-Idempotency-Key': key}) == 'obj_1'
    assert plain.effects() == 1


def test_slack_file_with_a_new_id_is_shared_once(start, plain):
    path = '/api/files.completeUploadExternal'
    for file in b'F1', b'F2':
        agent = start('--only', f'POST {path} by channel_id,initial_comment', task='t')
        agent.result(path, b'channel_id=C1&initial_comment=May&files=' + file, headers=named.FORM)
    assert plain.effects() == 1
