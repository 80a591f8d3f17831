"""Version 1 does not ask about a field that a request lacks, and `config check` warns of that."""
import pytest

from .. import test_access_settings as shared
from ..test_access_settings import refund, run, text


@pytest.mark.parametrize('action, warns', [
    (refund(''), True), (refund('required: true, nullable: true'), True), (refund('required: true'), False),
    (refund('default: 0'), False), (refund('', '{field: amount, is: null}'), False)])
def test_warning(tmp_path, action, warns):
    done = run(tmp_path, 'check', text(1, rest=action))
    assert done.returncode == 0 and ('without approval' in done.stderr if warns else not done.stderr)


def test_approval_of_a_missing_field(start_gate, upstream):
    shared.test_approval_of_a_missing_field(start_gate, upstream, 1, '', [201, 202, 201, 201])


@pytest.mark.parametrize('more', [{'others': shared.OTHER}, {'rest': shared.MAIL}])
def test_several_stored_credentials_without_accounts(tmp_path, more):
    done = run(tmp_path, 'check', text(1, 'credential: a', **more))
    assert done.returncode == 0 and 'several stored credentials' in done.stderr


def test_a_lent_credential(tmp_path):
    done = run(tmp_path, 'check', text(1, 'hosts: [a.test]', shared.OTHER.replace('b.test', 'a.test/b')))
    assert done.returncode == 0 and 'lends its credential' in done.stderr
