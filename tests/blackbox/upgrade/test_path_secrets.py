"""Release 0.11.0 stored a path's secret in clear, no trace of a signature, and keys with several values."""
import json

import pytest

from harness.rules import said
from harness.upstream import drop
from harness.waiting import eventually

from .path_secrets import ARCHIVE, BOT, FORM, LOGIN, SETTINGS, WRITES, post, write
from .stored_v1 import recorded


@pytest.fixture
def site(tmp_path):
    with recorded(tmp_path, 'serve', archive=ARCHIVE) as site:
        site.begin(site.file(SETTINGS))
        # The mock counts every effect, so the background resend must be over.
        eventually(lambda: post(site, f'{BOT}/resend', 1) == 'replayed')
        yield site


def test_every_write_replays(site):
    assert {key: write(site, key) for key in WRITES} == dict.fromkeys(WRITES, 'replayed')
    assert [post(site, path, 1) for path in (f'{BOT}/send', f'{BOT}1/send')] == ['replayed', 'sent']


def test_an_unknown_write_is_resent_to_its_path(site):
    assert site.upstream.effects(f'{BOT}/resend') == 1


@pytest.mark.every_case
@pytest.mark.parametrize('declared', [{'unique': {'by': ['n...']}},
                                      {'fields': {'n': {'type': 'array', 'items': {'type': 'string'}}},
                                       'unknown_fields': 'keep'}])
def test_a_repeated_parameter_still_replays_once_it_is_a_declared_list(site, declared):
    site.begin(site.file(SETTINGS | {'actions': SETTINGS['actions'] | {'pay': SETTINGS['actions']['pay'] | declared}}))
    assert [site.send('POST', '/pay', LOGIN | FORM, body) for body in (b'n=4&n=5', b'n=4&n=6')] == ['replayed', 'sent']


def test_a_status_query_gets_only_the_response_without_a_secret(site):
    statuses = {}
    for key in 'declared', 'keyed', 'named', 'signed', 'plain':
        headers = site.headers | ({} if key == 'signed' else LOGIN)
        [found] = site.gate.get(f'/.counterfoil/operations?token={key}', headers=headers).json()['operations']
        assert 'message-1' not in json.dumps(found)
        statuses[key] = site.gate.get(f'/.counterfoil/operations/{found["id"]}/response', headers=headers).status
    assert statuses == {'declared': 403, 'keyed': 403, 'named': 403, 'signed': 403, 'plain': 201}


def test_a_probe_does_not_take_a_stored_writes_result_for_a_new_one(site):
    site.upstream.always(f'{BOT}/send', drop())
    site.upstream.always(BOT.replace(':', '%3A') + '/sent', said([{'id': 'message-1', 'n': 2}], works=False))
    post(site, f'{BOT}/send', 2)
    id = json.loads(site.said)['operation']['id']
    eventually(lambda: 'another operation' in json.dumps(site.op('show', id)), what=lambda: site.op('show', id))
    assert site.op('show', id)['state'] == 'unknown'
