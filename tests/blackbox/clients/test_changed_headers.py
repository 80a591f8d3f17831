"""All three clients: another request's response is never taken for the step's own."""
import pytest

from harness.speakers import ALL

from .test_client_outcomes import lose_response

pytestmark = pytest.mark.parametrize('client', ALL, ids=repr)


@pytest.fixture
def send(client, url, tmp_path):
    def run(journal, **options):
        return client.ask('send', **{'journal': str(tmp_path / journal), 'method': 'POST', 'url': url, 'task': 'task',
                                     'step': url, 'json': {'n': 1}, 'wait': 0, **options})
    return run


@pytest.mark.parametrize('name', ['X-Branch', 'Upload-Offset'])
def test_changed_headers_stay_unknown_until_they_are_restored(send, upstream, path, name):
    first = send('first.db', headers={name: '0'})
    for _ in range(2):      # the second run must not accept what the status API shows
        result = send('second.db', headers={name: '4'}, wait=20)
        assert (result['state'], result['body']) == ('unknown', None) and name in result['reason']
    assert send('second.db', headers={name: '0'}, wait=20)['body'] == first['body']
    assert upstream.effects(path) == 1


@pytest.mark.every_case
def test_a_lost_response_is_found_with_the_steps_headers(send, upstream, path, tmp_path):
    headers = {'X-Branch': 'berlin', 'Content-Language': 'de', 'Prefer': 'return=minimal'}
    first = send('journal.db', headers=headers)
    lose_response(tmp_path / 'journal.db')
    found = send('journal.db', headers=headers)
    assert (found['source'], found['body'], upstream.effects(path)) == ('status', first['body'], 1)


def test_a_withheld_response_is_fetched_by_repeating_the_request(send, upstream, path, tmp_path):
    first = send('journal.db', json={'password': 'x'})
    lose_response(tmp_path / 'journal.db')
    found = send('journal.db', json={'password': 'x'}, wait=20)
    assert (found['outcome'], found['body'], upstream.effects(path)) == ('replayed', first['body'], 1)


@pytest.mark.parametrize('query, body', [('?access_token=x', {}), ('?u=ghp_0a1B2c3D4e5F6g7H8i9J', {}),
                                         ('?code=x', {}), ('', {'login': {'password': 'x'}})])
def test_a_write_with_a_secret_still_gets_its_lost_response(send, upstream, url, path, tmp_path, query, body):
    options = {'url': url + query, 'step': 'pay', 'json': body, 'headers': {'Authorization': 'Bearer ann'}}
    first = send('journal.db', **options)
    lose_response(tmp_path / 'journal.db')
    assert (send('journal.db', **options, wait=20)['body'], upstream.effects(path)) == (first['body'], 1)


@pytest.mark.every_case
@pytest.mark.parametrize('suffix, headers', [('/ghp_0a1B2c3D4e5F6g7H8i9J', {}), ('', {'X-Signature': '9f86d081'})],
                         ids=['path', 'signature'])
def test_a_write_with_a_path_secret_or_signature_gets_its_lost_response(send, upstream, url, path, tmp_path, suffix,
                                                                        headers):
    options = {'url': url + suffix, 'step': 'pay', 'headers': headers}
    first = send('journal.db', **options)
    lose_response(tmp_path / 'journal.db')
    assert (send('journal.db', **options, wait=20)['body'], upstream.effects(path + suffix)) == (first['body'], 1)
