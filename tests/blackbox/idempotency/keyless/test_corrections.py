"""Without a key, a retry is recognised also when it has another CSRF token or only a query's hash."""
import hashlib
import json

import pytest

from harness.keyless import assert_ran, assert_replayed
from harness.upstream import answer


def persisted(amount, **text):
    digest = hashlib.sha256(b'mutation { pay }').hexdigest()
    extensions = {'persistedQuery': {'sha256Hash': digest}}
    return json.dumps({'variables': {'amount': amount}, 'extensions': extensions, **text}).encode()


@pytest.mark.parametrize('media, refusal, bodies', [
    ('application/json', answer(200, body=b'{"errors": [{"message": "PersistedQueryNotFound"}]}', works=False),
     [persisted(1), persisted(1, query='mutation { pay }'), persisted(1), persisted(2)]),
    ('application/x-www-form-urlencoded', answer(403, works=False),
     [b'n=1&_csrf=a', b'n=1&_csrf=b', b'n=1&_csrf=c', b'n=2&_csrf=c'])],
    ids=['persisted-query', 'csrf-field'])
def test_a_lost_correction_is_replayed_to_another_form(on, media, refusal, bodies):
    # Shows that the correction runs, its retry does not, and both another write and an intended repeat do.
    client = on('undeclared')
    refused, corrected, retry, other = ({'headers': {'Content-Type': media}, 'body': body} for body in bodies)
    client.upstream.plan(client.path, refusal)
    assert client.write(**refused).state == 'failed'
    client.lose(**corrected)
    assert_replayed(client.write(**retry))
    assert client.effects == 1
    assert_ran(client.write(**other))
    assert_ran(client.write(**retry))
