"""The gateway and all three clients agree on tests/vectors/secret-names.json, and find older journal entries."""
import contextlib
import json
import pathlib
import random
import sqlite3
import string

import pytest

from harness.speakers import ALL
from harness.upstream import drop

NAMES = json.loads((pathlib.Path(__file__).resolve().parents[2] / 'vectors' / 'secret-names.json').read_text())
SECRETS = NAMES['secret'] + NAMES['other_secret']
OTHERS = NAMES['credential_like'] + NAMES['ordinary']


@pytest.fixture
def journal(tmp_path):
    return tmp_path / 'state' / 'journal.db'


@pytest.fixture(params=ALL, ids=repr)
def send(request, journal):
    return lambda url, **options: request.param.ask(
        'send', **{'journal': str(journal), 'method': 'POST', 'task': 't', 'step': 's', 'url': url, 'json': {},
                   'wait': 0, **options})


def query(names, value):
    return '&'.join(f'{name}={value}' for name in names)


def test_gateway_derives_the_account_from_these_names(gate, path, token):
    # tests/unit/gate/words checks every name.
    for name in [NAMES[kind][0] for kind in ('secret', 'other_secret', 'credential_like', 'ordinary')]:
        operation = gate.post(f'{path}?{name}=alice', f'{token}-{name}').operation
        statuses = [gate.get(f'/.counterfoil/operations/{operation}?{name}={who}').status for who in ('alice', 'bob')]
        assert statuses == [200, 200 if name in NAMES['ordinary'] + NAMES['other_secret'] else 404], name


def test_clients_redact_exactly_the_secrets(send, bare, journal):
    result = send(f'{bare}?{query(SECRETS, "hunter2")}&{query(OTHERS, 1)}')
    assert result['url'] == f'{bare}?{query(SECRETS, "REDACTED")}&{query(OTHERS, 1)}'
    assert b'hunter2' not in journal.read_bytes()


@pytest.mark.slow
def test_invented_secret_names_never_cause_a_second_write(send, upstream, bare, path, journal):
    # Shows that no value is stored, and that changing all of them neither sends again nor reports a success.
    rng = random.Random(25)
    names = [''.join(rng.choices(string.ascii_letters, k=6)) + rng.choice('_-.') + rng.choice(SECRETS[1:])
             for _ in range(100)]
    assert send(f'{bare}?{query(names, "hunter2")}')['outcome'] == 'created'
    assert send(f'{bare}?{query(names, "hunter3")}')['outcome'] == 'conflict'
    assert upstream.effects(path) == 1 and b'hunter' not in journal.read_bytes()


def test_changed_password_is_not_a_new_step(send, upstream, bare, path):
    upstream.plan(path, drop())
    outcomes = [send(f'{bare}?pwd={value}', honours_key=True, wait=wait)['outcome'] for value, wait in
                [('a', 0), ('b', 9)]]
    assert (outcomes, upstream.effects(path)) == (['unknown', 'unknown'], 1)


@pytest.mark.parametrize('password, outcome, requests', [('a', 'created', 2), ('b', 'unknown', 1)])
def test_entry_of_an_older_client_is_found(send, upstream, bare, path, journal, password, outcome, requests):
    # Shows that an unresolved entry as 0.2.0 wrote it, with pwd in clear and not in its mark, resumes under its key.
    upstream.plan(path, drop())
    first = send(f'{bare}?token=t', honours_key=True)
    with contextlib.closing(sqlite3.connect(journal)) as db, db:
        db.execute("UPDATE entry SET url = url || '&pwd=a'")
    again = send(f'{bare}?token=t&pwd={password}', honours_key=True, wait=20)
    assert (again['outcome'], again['token'], len(upstream.seen(path))) == (outcome, first['token'], requests)


@pytest.mark.slow
@pytest.mark.parametrize('pin, outcome', [('1111', 'replayed'), ('2222', 'conflict')])
def test_finished_entry_with_a_pin_in_clear_answers_only_for_that_pin(send, upstream, bare, path, journal, pin,
                                                                      outcome):
    # Shows this for an entry as 0.3.0 wrote it, whose mark does not cover the query.
    first = send(f'{bare}?a=b')
    with contextlib.closing(sqlite3.connect(journal)) as db, db:
        db.execute("UPDATE entry SET url = url || '&pin=1111'")
    again = send(f'{bare}?a=b&pin={pin}')
    assert (again['outcome'], again['token'], upstream.effects(path)) == (outcome, first['token'], 1)


def test_each_hardware_pin_is_its_own_write(send, upstream, bare, path):
    urls = [f'{bare}?pin={pin}&ledPin2=GPIO4&otp=' for pin in (17, 18, 17)]
    results = [send(url + '123') for url in urls]
    assert [result['outcome'] for result in results] == ['created', 'created', 'replayed']
    assert (results[0]['url'], upstream.effects(path)) == (urls[0] + 'REDACTED', 2)


@pytest.mark.slow
def test_entry_with_a_redacted_hardware_pin_is_found(send, upstream, bare, path, journal):
    # Shows this for the URL that 0.4.0 stored.
    send(f'{bare}?pin=17')
    with contextlib.closing(sqlite3.connect(journal)) as db, db:
        db.execute("UPDATE entry SET url = replace(url, 'pin=17', 'pin=REDACTED')")
    assert (send(f'{bare}?pin=17')['outcome'], upstream.effects(path)) == ('replayed', 1)
    assert send(f'{bare}?pin=18', new=True)['outcome'] == 'created'
    assert (send(f'{bare}?pin=17')['outcome'], upstream.effects(path)) == ('replayed', 2)
