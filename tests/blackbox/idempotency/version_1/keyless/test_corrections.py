"""Without a key, a retry is recognised also when it has another CSRF token or only a query's hash."""
import gzip
import hashlib
import json

import pytest

from harness.keyless import assert_ran, assert_replayed
from harness.rules import needed, ruled
from harness.upstream import answer

FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
STAMP = {'type': 'integer', 'server_assigned': True}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    actions = {
        'kept': {'fields': {'at': STAMP}, 'unknown_fields': 'keep'},
        'declared': {'fields': {'n': needed(), '_csrf': needed(), 'at': STAMP}},
        'selecting': {'headers': ['X-CSRF-Token', 'Accept-Language']},
    }
    return ruled(upstream, {name: {'route': f'POST /{name}/{{id}}', **each} for name, each in actions.items()},
                 without_token='generate', client_mode='auto')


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
@pytest.mark.parametrize('kind', ['undeclared', 'kept', 'selecting'])
def test_a_lost_correction_is_replayed_to_another_form(on, kind, media, refusal, bodies):
    # Shows that the correction runs, its retry does not, and both another write and an intended repeat do.
    client = on(kind)
    refused, corrected, retry, other = ({'headers': {'Content-Type': media}, 'body': body} for body in bodies)
    client.upstream.plan(client.path, refusal)
    assert client.write(**refused).state == 'failed'
    client.lose(**corrected)
    assert_replayed(client.write(**retry))
    assert client.effects == 1
    assert_ran(client.write(**other))
    repeat = client.write(**retry)
    assert (repeat.status, client.effects) == ((201, 3) if kind == 'undeclared' else (409, 2))


@pytest.mark.parametrize('kind, form', [
    ('declared', '_csrf={0}&at={0}'), ('kept', 'order[_token]={0}&at={0}'), ('kept', 'order%5B_token%5D={0}'),
    ('undeclared', 'authenticity_token={0}')])
@pytest.mark.parametrize('coding', ['identity', 'gzip'])
def test_every_kind_of_csrf_field_is_left_out(on, kind, form, coding):
    # Shows it beside a server_assigned field and in a compressed body, and that the other fields still count.
    # tests/vectors/word-lists.json has more cases.
    def request(n, csrf):
        body = f'n={n}&{form.format(csrf)}'.encode()
        if coding == 'gzip':
            return {'body': gzip.compress(body), 'headers': {**FORM, 'Content-Encoding': coding}}
        return {'body': body, 'headers': FORM}

    client = on(kind)
    client.lose(**request('a', 1))
    assert_replayed(client.write(**request('a', 2)))
    assert_ran(client.write(**request('b', 2)))
    assert client.effects == 2


def test_selected_headers_count_except_the_csrf_token(on):
    # Shows an action that lists both kinds in `headers`.
    client = on('selecting')
    client.lose(headers={'X-CSRF-Token': '1', 'Accept-Language': 'de'})
    assert_replayed(client.write(headers={'X-CSRF-Token': '2', 'Accept-Language': 'de'}))
    assert_ran(client.write(headers={'X-CSRF-Token': '2', 'Accept-Language': 'fr'}))
