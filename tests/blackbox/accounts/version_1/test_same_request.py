"""The cases of ../test_same_request.py that only version 1 has."""
import urllib.parse

import pytest

from harness.rules import said

from ..test_same_request import SHARED, STATUS, assert_refused, config_of_file  # noqa: F401 (fixtures)


@pytest.mark.parametrize('name', ['api_key', 'token', 'user%5Bpassword%5D'])
def test_a_credential_in_the_query_separates_callers_who_share_a_header(gate, upstream, path, name):
    def send(key, user):
        return gate.post(f'{path}/open?{name}={user}', f'{path}-{key}', headers=SHARED)

    first = send(1, 'alice')
    by_key, by_id = f'{STATUS}?token={path}-1', f'{STATUS}/{first.operation}/response'
    shown = urllib.parse.unquote(name)
    assert (send(1, 'bob').slug, send(1, 'bob').operation) == ('key-reused', None)
    assert_refused(send(2, 'bob'), shown, ['business-key-taken'])
    for target in (by_key, f'{by_key}&{name}=bob', f'{by_id}?{name}=bob'):
        assert_refused(gate.get(target, headers=SHARED), shown)

    assert [send(key, 'alice').outcome for key in (1, 3)] == ['replayed', 'reused']
    assert gate.get(f'{by_key}&{name}=alice', headers=SHARED).json()['operations'][0]['id'] == first.operation
    assert gate.get(f'{by_id}?{name}=alice', headers=SHARED).body == first.body


def test_a_business_key_does_not_return_it_either(gate, upstream, path, token):
    path += '/pay'
    upstream.plan(path, said({'id': 'confidential'}, 201))
    outcomes = [gate.post(path, f'{token}-{n}', json={'invoice': '1', 'password': password})
                for n, password in enumerate(['alice', 'bob', 'alice'])]
    assert [each.outcome for each in outcomes] == ['created', 'refused', 'reused']
    assert b'confidential' not in outcomes[1].body and upstream.effects(path) == 1
