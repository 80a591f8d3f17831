"""Each kind of key and each state of a write, at each entrance. To record them with release 0.11.0:

    COUNTERFOIL_STORE=STORE COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox \\
        python3 -m upgrade.data_of_0_11_0
"""
import json
import pathlib
import time

from harness.postgres import ON_POSTGRES, STORE
from harness.upstream import answer, drop

from .record_stored_v1 import SHOP, Recording, record_all
from .stored_v1 import REMOTE, Settings, Site

ARCHIVE = pathlib.Path(__file__).with_name(f'version-2-0.11.0-{STORE}.tar.xz')
BACKUP, OPERATIONS = 'backup.bak', 'operations.json'
TASK = ('--task', 'billing')
BY_INVOICE = {'unique': {'by': ['invoice']}}
# The actions that have a completed write, and an unknown one whose retry was held.
KEYS: dict[str, Settings] = {
    'orders': BY_INVOICE,
    'messages': {'unique': {'per': 'content', 'for': '1h'}},
    'steps': {'unique': {'by': ['invoice'], 'per': 'task'}},
    'tickets': {},
}
RULES: dict[str, Settings] = {
    'mail': BY_INVOICE | {'dispatch': 'outbox'},
    'wires': BY_INVOICE | {'approval': {'when': 'always'}},
    'refunds': BY_INVOICE | {'caps': [{'writes': 2, 'per': 'day'}]},
    'transfers': BY_INVOICE,
}
UNCLEAR = {'reply': {'result': 'unclear'}}


def routes(actions: dict[str, Settings]) -> Settings:
    return {'version': 2, 'undeclared': 'deny',
            'actions': {name: {'route': f'POST /{name}', **rules} for name, rules in actions.items()}}


def tool(entrance: str, key: str) -> Settings:
    return {'version': 2, 'mcp_servers': {'shop': {}}, **(REMOTE if entrance == 'remote' else {}),
            'actions': {'write': {'tool': 'shop/write', **KEYS[key]}}}


def post(site: Site, action: str, invoice: str) -> str | int:
    """Only a ticket's retry has the same idempotency key."""
    if site.entrance == 'serve':
        site.headers |= {'Counterfoil-Task': 'billing'}
    site.headers |= {'Prefer': 'wait=0'}
    return site.pay(key=invoice if action == 'tickets' else '', path=f'/{action}', invoice=invoice)


def call(site: Site, invoice: str) -> str | int:
    return site.pay(key='', invoice=invoice, **(UNCLEAR if invoice == 'unknown' else {}))


def use_keys(site: Site) -> None:
    for action in KEYS:
        assert post(site, action, 'completed') == 'sent'
        site.upstream.plan(f'/{action}', drop())
        assert [post(site, action, 'unknown') for _ in range(2)] == ['sent', 503], (action, site.said)
    (site.data / OPERATIONS).write_text(json.dumps(site.op('list')['operations']))


def use_rules(site: Site) -> None:
    assert [post(site, 'refunds', 'completed'), post(site, 'wires', 'pending')] == ['sent', 503], site.said
    site.upstream.always('/mail', answer(429, works=False))
    post(site, 'mail', 'queued')
    site.upstream.wait_seen('/mail')
    time.sleep(0.5)  # an outbox stores that response later
    site.upstream.plan('/transfers', answer(429, works=False))
    assert post(site, 'transfers', 'unsent') == 429
    use_keys(site)
    if not ON_POSTGRES:  # there, the recording is a backup
        assert site.run('backup', site.data / BACKUP, '--data', site.data).returncode == 0


def use_tool(site: Site) -> None:
    assert call(site, 'completed') == 'sent'
    site.upstream.always('/mcp', drop())
    assert call(site, 'unknown') == 'sent' != call(site, 'unknown')
    (site.data / OPERATIONS).write_text(json.dumps(site.op('list')['operations']))


RECORDINGS = {
    'serve': Recording(routes(KEYS | RULES) | {'outbox': {'first_pause': '1m'}}, (), use_rules, 'unknown'),
    'run': Recording(routes(KEYS), TASK, use_keys, 'unknown'),
    **{f'{entrance}-{key}': Recording(tool(entrance, key), options, use_tool, 'unknown')
       for entrance, options in (('wrapped', SHOP), ('remote', ())) for key in ('orders', 'messages')},
}

if __name__ == '__main__':
    record_all(RECORDINGS, ARCHIVE, '0.11.0')
