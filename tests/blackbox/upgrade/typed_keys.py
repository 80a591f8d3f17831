"""Version 1 business keys whose parts have types, on SQLite. To record them with release 0.10.0:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.typed_keys
"""
import json
import pathlib
import uuid

from .record_stored_v1 import TYPED, Recording, record_all
from .stored_v1 import PATH, ROUTE, Settings, Site

ARCHIVE = pathlib.Path(__file__).with_name('typed-keys-0.10.0.tar.xz')
DUE = '2030-01-01T01:00:00+01:00'
MONEY = {'type': 'money', 'currency': 'EUR', 'unit': 'minor'}
CALL = ROUTE | {'operation': 'pay', 'unique': {'by': ['/params/invoice'], 'for': 'forever'}}


def action(by: str, **fields: Settings) -> Settings:
    typed = {'fields': fields, 'unknown_fields': 'keep'} if fields else {}
    return {'actions': {'payments': ROUTE | {'unique': {'by': [by], 'for': 'forever'}, **typed}}}


def call(site: Site, invoice: str = 'A') -> str | int:
    body = {'jsonrpc': '2.0', 'id': 1, 'method': 'pay', 'params': {'invoice': invoice}}
    return site.send('POST', PATH, {'Idempotency-Key': str(uuid.uuid4())}, json.dumps(body).encode())


def paid(site: Site) -> None:
    assert site.pay(terms={'due': DUE}) == 'sent'


def called_and_erased(site: Site) -> None:
    assert call(site) == 'sent'
    site.op('erase', site.op('list')['operations'][0]['id'], '--why', 'asked')


TIMESTAMP = action('/terms/due', terms={'type': 'object', 'fields': {'due': {'type': 'timestamp'}}})
RECORDINGS = {
    'serve-timestamp': Recording(TIMESTAMP, steps=paid),
    'serve-money': Recording(action('amount', amount=MONEY)),
    'serve-call': Recording({'undeclared': 'record', 'actions': {'payments': CALL}}, steps=called_and_erased),
    'run-fields': Recording({'undeclared': 'record', 'actions': {'payments': TYPED}}),
}

if __name__ == '__main__':
    record_all(RECORDINGS, ARCHIVE)
