"""Tool calls that awaited approval under version 1. See pending_calls.py."""
import pathlib

import pytest

from harness.mcp import operation, outcome
from harness.postgres import ON_POSTGRES
from harness.waiting import eventually

from .pending_calls import ARCHIVE, call
from .stored_v1 import recorded
from .test_stored_writes import APPROVAL, BY_INVOICE, approve, begin, declared

pytestmark = pytest.mark.skipif(ON_POSTGRES, reason='it was recorded on SQLite')


def test_call_from_a_wrapper_without_a_file_is_denied_and_asked_again(tmp_path: pathlib.Path) -> None:
    """No wrapper can take it any more. If it were approved, it would stay queued and hold its tool."""
    with recorded(tmp_path, 'wrapped-approve', archive=ARCHIVE) as site:
        begin(site, declared(site, **BY_INVOICE, **APPROVAL))
        site.client.request('initialize', protocolVersion='2025-11-25')
        [old] = site.op('list')['operations']
        with pytest.raises(AssertionError, match='ran without a file'):
            approve(site)
        site.ask('deny', old['id'], '--why', 'asked again', '--data', site.data)
        asked = call(site)
        assert outcome(asked) == 'awaiting_approval'
        new = site.op('show', operation(asked)['id'])
        site.ask('approve', new['id'], '--yes', '--fingerprint', new['fingerprint'], '--data', site.data)
        site.client.send(method='notifications/initialized')
        eventually(lambda: outcome(call(site)) == 'replayed')
        assert site.effects() == 1
