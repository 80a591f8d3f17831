"""Follows the rollout of guide/protect-your-api.md, and counts effects at every stage."""
import re
import subprocess

from harness.gate import BINARY, ROOT, command
from harness.ports import reserve
from harness.walk import blocks, walk


def declared_stages(guide):
    _, (_, second) = blocks(guide, 'config')
    second = second.replace('data: /var/lib/counterfoil\n', '')
    third = second + 'actions:\n' + ''.join(f'  {each}\n' for each in re.findall(r'`(\w+: {route: .*?)`', guide))
    return [second + 'undeclared: record\n', second, third, third + 'undeclared: deny\n']


GUIDE = (ROOT / 'docs/guide/protect-your-api.md').read_text()
STAGES = declared_stages(GUIDE)

# Path, the idempotency keys of two otherwise equal requests, and their effects at stages 1 to 4.
TRAFFIC = [
    ('/v1/tickets', ('a', 'a'), [2, 1, 1, 1]),
    ('/v1/tickets', (None, None), [2, 2, 0, 0]),
    ('/v1/payments', ('b', 'b'), [2, 1, 1, 1]),
    ('/v1/payments', ('c', 'd'), [2, 2, 1, 1]),
    ('/v1/payments', (None, None), [2, 2, 1, 1]),
    ('/v1/orders', ('e', 'e'), [2, 1, 1, 0]),
    ('/v1/orders', (None, None), [2, 2, 2, 0]),
    ('/v1/search', (None, None), [2, 2, 2, 2]),
]


def test_the_walk_through(sandbox, tmp_path, monkeypatch):
    # Shows that the page's own file and `serve` command, on free ports, turn four requests into two tickets.
    monkeypatch.setenv('HOME', str(tmp_path))
    for name in 'COUNTERFOIL_DATA', 'COUNTERFOIL_KEY', 'http_proxy', 'ALL_PROXY', 'all_proxy':
        monkeypatch.delenv(name, raising=False)
    listen = f'127.0.0.1:{reserve()}'
    page = GUIDE.replace(':9000', f':{sandbox.port}').replace('127.0.0.1:8080', listen)
    (tmp_path / 'counterfoil').symlink_to(BINARY.resolve())
    (tmp_path / 'gate.yaml').write_text(blocks(page, 'config')[0][1])
    serve = re.search(r'^counterfoil (serve .*) &$', page, re.M)[1].split()
    with subprocess.Popen([tmp_path / 'counterfoil', *serve, '--listen', listen, '--admin', '127.0.0.1:0'],
                          cwd=tmp_path, stdout=subprocess.PIPE, text=True) as gateway:
        try:
            assert listen in gateway.stdout.readline()
            assert walk(page, lambda script: 'set -e; exec 2>&1\n' + script, tmp_path) == 2
        finally:
            gateway.terminate()
    assert (gateway.returncode, sandbox.kinds()['tickets']) == (0, 2)


def test_a_probe_recovers_a_payment(sandbox, start_gate):
    # Shows that the guide's action takes a probe without `fields`, for a client with no idempotency key.
    probe = ('probe: {get: "/v1/payments?invoice_id={invoice_id}", found: {status: 200, at: /data/0, as: 201}, '
             'absent: {status: 200, empty: /data}, values: "INV-[0-9]+"}')
    configuration = STAGES[2].replace('unique:', f'{probe}, unique:')
    gate = start_gate(None, configuration.replace('http://127.0.0.1:9000', sandbox.url))
    headers = [('Counterfoil-Key', gate.key('shop', 'desk')['key'])]
    payment = {'invoice_id': 'INV-1', 'amount': 4900, 'currency': 'EUR'}
    sandbox.fault('drop')
    responses = [gate.post('/v1/payments', None, json=payment, headers=headers) for _ in range(2)]
    assert (responses[-1].status, responses[-1].json()['invoice_id']) == (201, 'INV-1')
    assert sandbox.kinds()['payments'] == 1


def test_no_stage_has_warnings(tmp_path):
    # Shows that each stage meets the production checklist's rule about warnings.
    file = tmp_path / 'gate.yaml'
    for configuration in STAGES:
        file.write_text(configuration)
        done = command('config', 'check', file)
        assert done.stdout == f'{file} is valid\n' and 'warning' not in done.stderr


def test_each_stage_adds_protection(start_gate, upstream):
    # Shows that each stage protects what the guide says, and that keys from the previous stage stay used.
    assert len(set(STAGES)) == 4
    configurations = [text.replace('http://127.0.0.1:9000', upstream.url) for text in STAGES]
    gate = start_gate(None, configurations[0])
    headers = [('Counterfoil-Key', gate.key('shop', 'desk')['key'])]

    def effects_of(stage, path, keys):
        before = upstream.effects(path)
        for key in keys:
            gate.post(path, key and f'{key}-{stage}', json={'invoice_id': f'INV-{stage}-{keys[0]}'}, headers=headers)
        return upstream.effects(path) - before

    for stage, configuration in enumerate(configurations):
        if stage > 0:
            # A restart, because workers pick up a reload at slightly different times.
            gate.stop()
            gate.write_config(configuration)
            gate.restart()
        for path, keys, expected in TRAFFIC:
            assert effects_of(stage, path, keys) == expected[stage], (stage + 1, path, keys)
            if stage > 1 and all(keys):
                assert effects_of(stage - 1, path, keys) == 0, (stage + 1, path, keys)
