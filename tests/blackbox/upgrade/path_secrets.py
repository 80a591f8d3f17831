"""Writes with a secret in the path, a signature or several values of a key. To record them with release 0.11.0:

    COUNTERFOIL_STORE=STORE COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox \\
        python3 -m upgrade.path_secrets
"""
import json
import pathlib

from harness.postgres import STORE
from harness.rules import said
from harness.upstream import drop

from .record_stored_v1 import Recording, record_all
from .stored_v1 import Site

ARCHIVE = pathlib.Path(__file__).with_name(f'path-secrets-0.11.0-{STORE}.tar.xz')
BOT = '/bot1234567:AAHk3vQ9xLm2Rt7YpB4nWc8Hd5Js1Fg6Ua0'  # invented
LOGIN = {'Authorization': 'Bearer shared'}
FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
BY_N = {'unique': {'by': ['n'], 'for': 'forever'}}
SETTINGS = {'version': 2, 'undeclared': 'keyed', 'accounts': {'from': 'credential'}, 'actions': {
    'send': {'route': 'POST /{bot}/send', **BY_N, 'response': {'reference': '/id'},
             'probe': {'get': '/{bot}/sent?n={n}', 'found': {'status': 200, 'at': '/0', 'as': 201},
                       'absent': {'status': 200, 'empty': 'response'}, 'settle': '0s'}},
    'resend': {'route': 'POST /{bot}/resend', **BY_N, 'downstream_key': 'Idempotency-Key'},
    'room': {'route': 'POST /rooms/{token}', **BY_N},
    'pay': {'route': 'POST /pay', **BY_N}}}

# By idempotency key: the target, headers and body.
WRITES = {
    'declared': (f'{BOT}/send', LOGIN, b'{"n": 1}'),
    'keyed': (f'{BOT}/undeclared', LOGIN, b'{"n": 1}'),
    'named': ('/rooms/opensesame', LOGIN, b'{"n": 1}'),
    'signed': ('/signed', {'X-Signature': '9f86d081884c7d65'}, b'{"n": 1}'),
    'plain': ('/pay', LOGIN, b'{"n": 1}'),
    'conflict': ('/pay?n=3', LOGIN, b'{"n": 2}'),
    'repeated': ('/pay', LOGIN | FORM, b'n=4&n=5'),
}


def write(site: Site, key: str) -> str | int:
    target, headers, body = WRITES[key]
    return site.send('POST', target, headers | {'Idempotency-Key': key}, body)


def post(site: Site, path: str, n: int) -> str | int:
    return site.send('POST', path, LOGIN | {'Prefer': 'wait=0'}, json.dumps({'n': n}).encode())


def steps(site: Site) -> None:
    site.upstream.always(f'{BOT}/send', said({'id': 'message-1'}))
    assert {write(site, key) for key in WRITES} == {'sent'}
    site.upstream.always(f'{BOT}/resend', drop())
    post(site, f'{BOT}/resend', 1)


if __name__ == '__main__':
    record_all({'serve': Recording(SETTINGS, steps=steps, state='unknown')}, ARCHIVE, '0.11.0')
