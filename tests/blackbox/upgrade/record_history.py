"""Records what only version 1 showed operators. Run it like record_stored_v1.py."""
import pathlib
import sys

from harness.postgres import STORE
from harness.upstream import answer
from harness.waiting import eventually

from .record_stored_v1 import GENERATE, HOST, NO_FILE, Recording, answered, lost, paid, record_all
from .scenario import ORIGIN
from .stored_v1 import PATH, Site

ARCHIVE = pathlib.Path(__file__).with_name(f'history-0.10.0-{STORE}.tar.xz')
HTTP_SERVER = pathlib.Path(__file__).parents[1] / 'mcp' / 'http_server.py'
RETENTION_SECONDS = 600
RECORD = {'undeclared': 'record', 'tokens': {'retention': f'{RETENTION_SECONDS}s'}}
GUARD = (*HOST, '--guard', 'POST /shops/*')
UUID = '0b5c8f0e-6f0a-4c1e-9d57-3a1f2e4b6c7d'


def pay_with_each(site: Site, *tokens: str) -> None:
    assert {site.pay(token, key='') for token in tokens} == {'sent'}
    eventually(lambda: all(len(each['executed_twice']) == len(tokens) - 1 for each in site.op('list')['operations']))


def repeat(site: Site) -> None:
    site.op('repeat', site.op('list')['operations'][0]['id'])
    assert site.pay(key='') == 'sent'


def held_and_repeated(site: Site) -> None:
    assert [site.pay(key=''), site.pay(key='')] == ['sent', 409]
    repeat(site)


def held_for_another_credential(site: Site) -> None:
    lost()(site)
    assert site.pay('second', key='') != 'sent'


def held_without_a_response(site: Site) -> None:
    site.upstream.always(PATH, answer(201, body=b'x' * 5000))
    assert [site.pay(key=''), site.pay(key='')] == ['sent', 409]


def lost_and_repeated(site: Site) -> None:
    lost()(site)
    site.upstream.always(PATH, answer(201))
    repeat(site)


def lost_put(site: Site) -> None:
    site.upstream.always(PATH, answer(500))
    paid(method='PUT')(site)


def failed_call(site: Site) -> None:
    site.upstream.always('/refused', answer(422, works=False))
    client = site.attach(*site.configure(), *HOST, '--wrap', '--', sys.executable, HTTP_SERVER, site.home / 'calls')
    assert client.call('create_issue', steps=[{'url': f'http://{ORIGIN}/refused'}])['isError']


RECORDINGS = {
    'run-thrice': Recording(RECORD, (), lambda site: pay_with_each(site, 'first', 'first', 'first')),
    'run-renewed': Recording(RECORD, (), lambda site: pay_with_each(site, 'first', 'second')),
    'run-held': Recording(NO_FILE, GUARD, held_and_repeated),
    'run-held-renewed': Recording(NO_FILE, HOST, held_for_another_credential, 'unknown'),
    'run-held-large': Recording({'limits': {'max_response': '1KiB'}}, GUARD, held_without_a_response),
    'run-lost-repeated': Recording(NO_FILE, GUARD, lost_and_repeated),
    'run-uuid': Recording(NO_FILE, GUARD, paid(UUID)),
    'serve-uuid': Recording({}, (), paid(UUID)),
    'serve-lost-put': Recording(GENERATE, (), lost_put, 'unknown'),
    'serve-unclear': Recording({}, (), answered(499, 'k1'), 'failed'),
    'wrapped-http': Recording({}, (), failed_call, 'failed'),
}

if __name__ == '__main__':
    record_all(RECORDINGS, ARCHIVE)
