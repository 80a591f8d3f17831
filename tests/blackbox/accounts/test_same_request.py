"""A retry must have the first request's headers, and only the same caller sees an operation."""
import concurrent.futures
import gzip
import json
import random
import uuid

import pytest

from harness.gate import command, config
from harness.rules import needed, ruled, text
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

pytestmark = pytest.mark.idempotency_keys

STATUS = '/.counterfoil/operations'
SHARED = {'Authorization': 'Bearer application'}
CHANGED = ('headers-changed', 'credential-changed')


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream.url, {
        'pay': {'route': 'POST /v1/{thing}/pay', 'fields': {'invoice': needed(), 'password': text()},
                'unique': {'by': ['thing', 'invoice'], 'scope': 'account'}},
        'open': {'route': 'POST /v1/{thing}/open', 'unique': {'by': ['thing']}},
        'deploy': {'route': 'POST /v1/{thing}/deploy', 'lock': {'on': ['thing'], 'held': 'refuse'}},
        'build': {'route': 'POST /v1/{thing}/build', 'lock': {'on': ['thing'], 'held': 'queue'}},
        'order': {'route': 'POST /v1/{thing}/order', 'token': {'from': 'body', 'pointer': '/token'}}})


def assert_refused(response, name, slugs=CHANGED):
    """The refusal names the header, and shows nothing of the operation."""
    assert response.slug in slugs, response
    assert response.operation is None and response.state is None and b'op_' not in response.body
    problem = response.json()
    assert name.lower() in problem['detail'].lower() and 'may have executed' in problem['detail']
    if response.slug in CHANGED:
        assert (response.status, problem['retry']['advice']) == (409, 'human')
        assert 'tokens.ignore_' in problem['detail']


def assert_differs(response, name):
    """Another cookie is another caller, and any other header makes another request."""
    if response.slug == 'other-caller':
        assert response.status == 403 and response.operation is None and b'op_' not in response.body, response
        assert 'cookie' in response.json()['detail'].lower()
    else:
        assert (response.status, response.slug) == (422, 'request-differs'), response
    assert name.lower() in response.json()['detail'].lower()


def reload(gate, settings):
    since = len(gate.log)
    gate.reload(settings)
    gate.wait_log('"reloaded"', since)


def invent(rng):
    """A name that no word list has, because it has no vowels."""
    def word():
        return 'Q' + ''.join(rng.choices('bcdfghjklmnpqrstvwxz', k=rng.randint(2, 7))) + 'z'
    prefix = rng.choice(['', 'X-', 'X-Forwarded-', 'CF-', 'X-Amz-'])
    return prefix + rng.choice('-_').join(word() for _ in range(rng.randint(1, 3)))


def carrier(rng):
    """An invented header or cookie: its name, and a function from a value to headers."""
    name = invent(rng)
    if rng.random() < 0.3:
        return name, lambda value: {'Cookie': f'_ga={rng.random()}; {name}={value}'}
    return name, lambda value: {rng.choice([name, name.lower(), name.upper()]): value}


def attempt_headers(rng):
    names = ['X-Request-Id', 'traceparent', 'Date', 'User-Agent', 'X-Stainless-Retry-Count', 'X-Forwarded-For',
             'Accept-Language', f'{invent(rng)}-Nonce', f'{invent(rng)}-Signature', f'{invent(rng)}-Request-Id']
    return {name: str(rng.random()) for name in rng.sample(names, rng.randint(0, len(names)))}


@pytest.mark.parametrize('seed', range(4))
def test_invented_names_never_leak_repeat_or_fake_a_write(gate, upstream, path, seed):
    rng, path = random.Random(seed), path + '/pay'
    for n in range(15):
        name, carry = carrier(rng)
        base = rng.choice([{}, SHARED, {'Authorization': f'Basic {seed}{n}'}])
        if 'Cookie' in carry('') and not base:      # it would be the account
            base = SHARED
        key, body = f'{path}-{n}', {'invoice': f'i{n}'}

        def alice():
            return {**base, **carry('alice'), **attempt_headers(rng)}

        first = gate.post(path, key, headers=(sent := alice()), json=body)
        signature = {name: value for name, value in sent.items() if name.endswith('-Signature')}
        assert first.outcome == 'created'
        by_id, by_key = f'{STATUS}/{first.operation}', f'{STATUS}?token={key}'
        for _ in range(2):      # the second replay comes from the cache
            assert gate.post(path, key, headers=alice(), json=body).body == first.body
        is_other_caller = 'Cookie' in carry('')
        for other in ({**base, **carry('bob')}, base):
            assert_differs(gate.post(path, key, headers=other, json=body), name)
            assert_differs(gate.post(path, f'new-{key}', headers=other, json=body), name)
            if not is_other_caller:
                assert gate.get(by_key, headers=other).json()['operations'][0]['id'] == first.operation
                continue
            assert_refused(gate.get(by_key, headers=other), name)
            conflict = gate.post(path, key, headers=other, json={'invoice': 'other'})
            assert (conflict.slug, conflict.operation) == ('key-reused', None) and b'op_' not in conflict.body
            assert first.operation.encode() not in gate.get(STATUS, headers=other).body
        if is_other_caller:
            for target in (by_id, f'{by_id}/response'):
                assert_refused(gate.get(target, headers={**base, **carry('bob')}), name)
            assert_refused(gate.post(f'{by_id}/cancel', headers={**base, **carry('bob')}), name)

        assert gate.post(path, f'own-{key}', headers=alice(), json=body).outcome == 'reused'
        assert gate.get(by_key, headers=alice()).json()['operations'][0]['id'] == first.operation
        assert gate.get(f'{by_id}/response', headers=alice() | signature).body == first.body
        assert (gate.get(f'{by_id}/response', headers=alice()).slug == 'response-withheld') == bool(signature)
        assert gate.get(f'{by_id}/response', headers=base).status in (403, 409)
        assert not base or first.operation.encode() in gate.get(STATUS, headers=alice()).body
        assert upstream.effects(path) == n + 1


@pytest.mark.parametrize('seed', range(2))
def test_a_random_key_survives_invented_headers_and_credential_formats(gate, upstream, path, seed):
    rng = random.Random(seed)
    for n in range(15):
        identifier = uuid.UUID(int=rng.getrandbits(128), version=4)
        key = rng.choice(['', 'stainless-node-retry-', 'stripe-node-retry-']) + rng.choice(
            [str(identifier), str(identifier).upper(), identifier.hex])
        scheme, (_, carry) = invent(rng), carrier(rng)
        signed = [{'Authorization': f'{scheme} caller:{signature}'} for signature in 'ab']
        first = gate.post(path, key, headers={**signed[0], **carry('1')})
        retry, own = gate.post(path, key, headers={**signed[0], **carry('2')}), signed[0]
        if 'Cookie' in carry(''):
            assert (retry.slug, retry.operation) == ('other-caller', None)
            own = {**own, **carry('1')}
        else:
            assert retry.body == first.body
        assert gate.get(f'{STATUS}?token={key}', headers=own).json()['operations'][0]['id'] == first.operation
        changed = gate.post(path, key, headers={**signed[1], **carry('1')})
        assert (changed.slug, changed.operation) == ('credential-changed', None)
        assert upstream.effects(path) == n + 1


@pytest.mark.parametrize('name, first, second', [
    ('X-Api-Key', 'a', 'b'), ('Cookie', 'session=a', 'session=b'), ('Prefer', 'wait=1, tx=rollback', 'wait=1')])
def test_known_headers_are_compared_under_a_random_key(gate, upstream, path, name, first, second):
    # tests/vectors/word-lists.json has more cases.
    key = str(uuid.uuid4())
    assert gate.post(path, key, headers={**SHARED, name: first}).outcome == 'created'
    check = assert_differs if name == 'Cookie' else assert_refused
    check(gate.post(path, key, headers={**SHARED, name: second}), name)
    assert gate.post(path, key, headers={**SHARED, name: first}).outcome == 'replayed'
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('place', ['prefix', 'path', 'header', 'body', 'gzip'])
def test_a_uuid_that_names_something_is_not_a_random_key(gate, upstream, path, place):
    order = uuid.uuid4()
    key = f'order-{order}' if place == 'prefix' else str(order)
    path += f'/{order.hex}' if place == 'path' else ''
    body = json.dumps({'order': str(order).upper() if place in ('body', 'gzip') else 1}).encode()
    headers = {'header': {'X-Order': str(order)}, 'gzip': {'Content-Encoding': 'gzip'}}.get(place, {})

    def send(account, branch):
        return gate.post(path, key, account=account, body=gzip.compress(body) if place == 'gzip' else body,
                         headers={'Content-Type': 'application/json', 'X-Branch': branch, **headers})

    assert [send(account, 'berlin').outcome for account in 'aab'] == ['created', 'replayed', 'created']
    assert_refused(send('a', 'paris'), 'X-Branch')
    assert upstream.effects(path) == 2


def test_a_random_key_may_be_in_the_body(gate, upstream, path):
    path, body = path + '/order', {'token': str(uuid.uuid4())}
    first = gate.post(path, json=body, headers={'X-Branch': '1'})
    assert gate.post(path, json=body, headers={'X-Branch': '2'}).outcome == 'replayed'
    stored = gate.get(f'{STATUS}/{first.operation}/response', headers={'X-Branch': '1'})
    assert stored.body == first.body      # the key is no credential
    assert upstream.effects(path) == 1


def test_a_header_of_the_attempt_may_change(gate, upstream, path, token):
    # tests/vectors/word-lists.json has more cases.
    name = 'X-Correlation-ID'
    retries = [{name: '1', 'Cookie': 'AWSALB=1; session=a'}, {name: '2', 'Cookie': 'session=a; _ga=2'},
               {'Prefer': 'wait=5', 'Cookie': 'session=a'}]
    outcomes = [gate.post(path, token, headers={**SHARED, **each}).outcome for each in retries]
    assert (outcomes, upstream.effects(path)) == (['created', 'replayed', 'replayed'], 1)


@pytest.mark.parametrize('name', ['X-Forwarded-Client-Cert', 'X-Request-Token'])
def test_a_name_that_resembles_one_of_the_attempt_is_compared(gate, upstream, path, token, name):
    # tests/vectors/word-lists.json has more cases.
    gate.post(path, token, headers=SHARED)
    assert_refused(gate.post(path, token, headers={**SHARED, name: '1'}), name)
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('base, name, value', [
    ({}, 'X-Authenticity-Token', '{}'), (SHARED, 'Cookie', '_token={}'), (SHARED, 'X-Code-Verifier', '{}'),
    (SHARED, 'X-SAML-Assertion', '{}'), ({}, 'X-Client-Assertion', '{}')])
def test_a_csrf_token_or_secret_that_may_be_a_login_keeps_callers_apart(gate, upstream, path, base, name, value):
    # Shows this under a random key, where an unknown header may differ.
    key = str(uuid.uuid4())
    first, other = (gate.post(path, key, headers={**base, name: value.format(who)}) for who in ('ann', 'bob'))
    slug = 'credential-changed'
    if base:
        slug = 'other-caller' if name == 'Cookie' else 'headers-changed'
    assert (first.outcome, other.slug, other.operation) == ('created', slug, None)
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('name', ['X-Client-Assertion', 'client_assertion', 'X-TOTP', 'X-Acme-OTP-Code'])
def test_a_single_use_header_may_change_only_under_a_random_key(gate, upstream, path, token, name):
    def send(key, value):
        return gate.post(path, key, headers={**SHARED, name: value})

    key = str(uuid.uuid4())
    first, again = send(key, '1'), send(key, '2')
    assert (again.outcome, again.body, upstream.effects(path)) == ('replayed', first.body, 1)
    assert gate.get(f'{STATUS}/{first.operation}', headers={**SHARED, name: '3'}).status == 200
    assert [send(token, '1').outcome, send(token, '2').slug] == ['created', 'credential-changed']


def test_every_cookie_counts_however_many_there_are(gate, path, token):
    def send(last):
        return gate.post(path, token, headers={
            **SHARED, 'Cookie': ''.join(f'c{n}=1; ' for n in range(400)) + f'{"z" * 300}={last}'})

    assert [send('a').outcome, send('a').outcome, send('b').slug] == ['created', 'replayed', 'other-caller']


def test_only_the_same_request_waits_for_a_running_one(gate, upstream, path, token):
    hold, random_key = Hold(), str(uuid.uuid4())
    upstream.always(path, held(hold))

    def send(key, account, code):
        return gate.post(path, key, account=account, headers={'X-Branch': code, 'Prefer': 'wait=30'})

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        firsts = [pool.submit(send, key, 'a', 'berlin') for key in (token, random_key)]
        upstream.wait_seen(path, 2)
        duplicate = pool.submit(send, token, 'a', 'berlin')
        assert_refused(send(token, 'a', 'paris'), 'X-Branch')
        assert send(random_key, 'renewed', 'berlin').slug == 'credential-changed'
        hold.release()
        assert duplicate.result().body == firsts[0].result().body
    assert upstream.effects(path) == 2


def test_a_random_key_that_failed_is_free_for_another_credential(gate, upstream, path):
    key = str(uuid.uuid4())
    upstream.plan(path, answer(422, works=False))
    assert [gate.post(path, key, account=account).state for account in 'ab'] == ['failed', 'completed']
    assert upstream.effects(path) == 1


def test_an_error_that_may_have_executed_blocks_another_credential(gate, upstream, path):
    key = str(uuid.uuid4())
    upstream.plan(path, answer(499))
    assert gate.post(path, key, account='a').state == 'unknown'
    assert (gate.post(path, key, account='b').slug, upstream.effects(path)) == ('credential-changed', 1)


def test_an_operator_can_ignore_a_query_parameter(start_gate, upstream, path):
    gate = start_gate(config=ruled(upstream.url, {}, tokens={'ignore_headers': ['card_token']}))
    first = gate.post(f'{path}?card_token=1&page_token=1&key=a', 'k', headers=SHARED)
    assert gate.get(f'{STATUS}?token=k', headers=SHARED).json()['operations'][0]['id'] == first.operation


def test_an_unsent_operation_is_not_sent_with_other_headers(gate, upstream, path, token):
    upstream.plan(path, answer(429, works=False))
    assert gate.post(path, token, headers={'X-Branch': 'berlin'}).outcome == 'not_sent'
    assert_refused(gate.post(path, token, headers={'X-Branch': 'paris'}), 'X-Branch')
    assert gate.post(path, token, headers={'X-Branch': 'berlin'}).outcome == 'created'
    assert [seen.get('X-Branch') for seen in upstream.seen(path)] == ['berlin'] * 2


@pytest.mark.parametrize('name', ['X-Branch', 'If-Match'])
def test_an_unsent_operation_gives_up_its_business_key(gate, upstream, path, token, name):
    path, body = path + '/pay', {'invoice': '1'}
    upstream.plan(path, answer(429, works=False))
    first = gate.post(path, token, headers={name: 'a'}, json=body)
    second = gate.post(path, f'{token}-2', headers={name: 'b'}, json=body)
    assert second.outcome == 'created' and second.operation != first.operation
    assert upstream.effects(path) == 1


def test_a_dry_run_is_not_reused_as_the_write(gate, path, token):
    def send(n, **headers):
        return gate.post(path + '/pay', f'{token}-{n}', headers=headers, json={'invoice': '1'})

    first = send(1, Prefer='tx=rollback', **{'If-Match': 'a'})
    assert_differs(send(2), 'Prefer')
    same = {'Prefer': 'tx=rollback', 'If-Match': 'a'}
    assert send(3, **same).outcome == 'reused'
    assert gate.get(f'{STATUS}?token={token}-1').json()['operations'][0]['id'] == first.operation


def test_another_tenant_is_not_told_the_operation(gate, path, token):
    gate.post(path, token, headers={**SHARED, 'Stripe-Account': 'a'})
    other = {**SHARED, 'Stripe-Account': 'b'}
    assert_refused(gate.post(path, token, headers=other), 'Stripe-Account', ['headers-changed'])
    assert_refused(gate.get(f'{STATUS}?token={token}', headers=other), 'Stripe-Account')


def test_a_list_counts_what_it_withholds(gate, path, account):
    def listed(**headers):
        page = gate.get(STATUS, account=account, headers=headers).json()
        return [each['token'] for each in page['operations']], page.get('withheld')

    key = str(uuid.uuid4())     # a list would give the key away, so its randomness does not count
    gate.post(path, key, account=account, headers={'Branch': 'berlin'})
    assert [listed(Branch='berlin'), listed(Branch='paris'), listed()] == [([key], None), ([], 1), ([], 1)]


@pytest.mark.parametrize('route', ['/deploy', '/build'])
def test_a_lock_does_not_name_another_callers_operation(gate, upstream, path, token, route):
    path += route
    upstream.plan(path, drop())
    holder = gate.post(path, token, headers={'X-Branch': 'berlin'}).operation
    if route == '/build':
        gate.wait_state(holder, 'unknown')
    for branch in ('paris', 'berlin'):
        response = gate.post(path, f'{token}-{branch}', headers={'X-Branch': branch})
        assert response.outcome in ('locked', 'queued')
        assert (holder.encode() in response.body) == (branch == 'berlin')


def credential_bodies(name):
    part = f'--b\r\nContent-Disposition: form-data; name="user[{name}]"\r\n\r\nx\r\n--b--\r\n'
    return [('application/json', json.dumps({'a': [{name: 'x'}]})),
            ('application/json', '{"\\u00%x%s": "x"}' % (ord(name[0]), name[1:])),
            ('application/json', json.dumps({'query': f'mutation {{ pay({name}: "x") {{ id }} }}'})),
            ('application/x-www-form-urlencoded', f'a=1&user%5B{name}%5D=x'),
            ('application/x-www-form-urlencoded', f'{name}%5Bvalue%5D=x'),
            ('multipart/form-data; boundary=b', part),
            ('text/xml', f'<a><ns:{name} type="text">x</ns:{name}></a>')]


def test_a_response_to_a_credential_in_the_body_needs_the_request(gate, upstream, path):
    rng = random.Random(1)
    upstream.always(path, answer(201, [('Location', '/confidential')], b'{"id": "confidential"}'))
    for word in ('secret', 'password', 'token', 'api_key', 'pin'):
        for name in (word, f'{invent(rng)}_{word}'):
            for media_type, body in credential_bodies(name):
                key, headers = f'{path}-{rng.random()}', {'Content-Type': media_type}
                first = gate.post(path, key, headers=headers, body=body.encode())
                stored = gate.get(f'{STATUS}/{first.operation}/response')
                assert (stored.status, stored.slug) == (403, 'response-withheld'), body
                for target in (f'{STATUS}/{first.operation}', f'{STATUS}?token={key}'):
                    status = gate.get(target)
                    assert b'completed' in status.body and b'confidential' not in status.body
                assert gate.post(path, key, headers=headers, body=body.encode()).body == first.body
    assert upstream.effects(path) == 70


def test_other_responses_stay_readable(gate, path, token):
    rng = random.Random(1)
    ordinary = {invent(rng): 'a secret', 'author': 'a', 'max_tokens': 5, 'nextPageToken': 'a'}
    for account in None, 'a':
        first = gate.post(path, token, account=account, json=ordinary)
        assert gate.get(f'{STATUS}/{first.operation}/response', account=account).body == first.body


def test_readable_anonymous_responses_are_logged_once_and_can_be_denied(start_gate, upstream, path):
    gate = start_gate(config=config(upstream))
    first, _ = [gate.post(path, key) for key in 'ab']
    named = gate.post(path, 'c', account='c')
    reload(gate, config(upstream, accounts={'anonymous_responses': 'deny'}))
    assert sum('anonymous-responses-readable' in str(line) for line in gate.log_lines()) == 1
    eventually(lambda: gate.get(f'{STATUS}/{first.operation}/response').slug == 'response-withheld')
    assert gate.get(f'{STATUS}/{named.operation}/response', account='c').body == named.body
    assert gate.post(path, 'a').body == first.body


def test_an_operator_can_ignore_names_also_for_stored_operations(start_gate, upstream, path, token):
    def send(n, **more):
        return gate.post(path, token, headers={**SHARED, 'X-Worker-Slot': n, 'Cookie': f'node={n}', **more})

    gate = start_gate(config=config(upstream))
    send('1')
    reload(gate, config(upstream, tokens={'ignore_headers': ['x-worker-*']}))
    eventually(lambda: b'Cookie (node)' in send('2').body)
    reload(gate, config(upstream, tokens={'ignore_headers': ['x-worker-*'], 'ignore_cookies': ['node']}))
    eventually(lambda: send('2').outcome == 'replayed')
    assert_refused(send('2', Branch='paris'), 'Branch')
    reload(gate, ruled(upstream.url, {}, tokens={'ignore_headers': ['*']}))
    eventually(lambda: send('3', Branch='paris').outcome == 'replayed')
    assert upstream.effects(path) == 1


def test_a_stable_account_may_renew_its_credential_but_nothing_else(start_gate, upstream, path, token):
    gate = start_gate(config=config({'url': upstream.url, 'same_user': True},
                                    accounts={'from': 'key', 'credential_headers': ['X-Api-Key']}))

    def send(n, branch, **more):
        return gate.post(path, token, headers={
            'Counterfoil-Key': gate.key('acme', f'bot{n}')['key'], 'Authorization': f'Bearer {n}',
            'X-Api-Key': str(n), 'Cookie': f'session={n}', 'X-Branch': branch, **more})

    assert [send(n, 'berlin').outcome for n in (1, 2)] == ['created', 'replayed']
    assert_refused(send(3, 'paris'), 'X-Branch')
    assert_refused(send(4, 'berlin', **{'Provider-Config-Key': 'other'}), 'Provider-Config-Key')
    assert upstream.effects(path) == 1


def test_digests_outlive_a_restart_and_a_new_data_key(start_gate, upstream, path, token):
    gate = start_gate(upstream)
    gate.post(path, token, headers={'X-Access-Code': 'alice-4711'})
    done = command('vault', 'rotate', '--data', gate.data)
    assert done.returncode == 0, done.stderr
    gate.kill9()
    gate.restart()
    assert gate.post(path, token, headers={'X-Access-Code': 'alice-4711'}).outcome == 'replayed'
    assert_refused(gate.post(path, token, headers={'X-Access-Code': 'bob'}), 'X-Access-Code')
    assert not any(b'alice-4711' in file.read_bytes() for file in gate.data.glob('counterfoil.db*'))


def test_a_selected_header_tells_requests_with_a_csrf_token_apart(start_gate, upstream, path):
    """A new session may have renewed the token, but not the region."""
    gate = start_gate(config=ruled(upstream.url, {
        'pay': {'route': 'POST /v1/{thing}/pay', 'headers': ['X-CSRF-Token', 'X-Region']}}))
    key, path = str(uuid.uuid4()), path + '/pay'
    slugs = [gate.post(path, key, headers={'Cookie': f'csrftoken={n}', 'X-CSRF-Token': str(n), 'X-Region': region}).slug
             for n, region in enumerate(['eu', 'eu', 'us'])]
    assert slugs == [None, 'credential-changed', None] and upstream.effects(path) == 2
