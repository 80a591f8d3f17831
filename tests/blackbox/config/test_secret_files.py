"""A secret means the same however an editor saved its file."""
import json

import pytest

from harness.caller import Caller
from harness.gate import command
from harness.rules import ruled
from harness.webhooks import SECRET, deliver, private_file

LAYOUTS = ['{}\r\n', '{} \r\n', '\ufeff{}\r\n', '\ufeff{}\t \r\n\r\n']


def inbox(secret):
    return {'events': {'route': 'POST /events', 'inbox': {'secrets': [secret]}}}


@pytest.mark.parametrize('layout', [*(pytest.param(each, marks=pytest.mark.slow) for each in LAYOUTS[:-1]),
                                    LAYOUTS[-1]])
def test_every_kind_of_secret_file(start_gate, upstream, tmp_path, path, token, layout):
    def save(name, secret):
        return private_file(tmp_path / name, layout.format(secret).encode())

    gate = start_gate(config=json.dumps({
        'upstreams': {'default': {'url': upstream.url, 'credential': 'service'}},
        'master_key': {'file': save('master', 'ab' * 32)}, 'actions': inbox(save('events', SECRET))}))
    key = save('key', (gate.data / 'admin-token').read_text().strip())
    result = command('secret', 'set', 'service', '--data', gate.data, '--key-file', key,
                     stdin=layout.format('made-up-key'))
    assert result.returncode == 0, result
    assert deliver(gate, '/events', token).status == 201
    assert upstream.last('/events').get('Authorization') == 'Bearer made-up-key'

    Caller(tmp_path).call(upstream.url + path, more=['--credential-file', save('credential', 'made-up-token'),
                                                     '--header', '@' + save('headers', 'X-Api-Key: made-up')])
    sent = upstream.last(path)
    assert (sent.get('Authorization'), sent.get('X-Api-Key')) == ('Bearer made-up-token', 'made-up')


def test_utf16_is_rejected_with_the_fix(upstream, tmp_path, path):
    file = private_file(tmp_path / 'secret', SECRET.encode('utf-16'))
    (tmp_path / 'gate.yaml').write_text(ruled(upstream, inbox(file), version=2))
    assert 'save it as UTF-8' in command('config', 'check', tmp_path / 'gate.yaml').stderr
    assert 'save it as UTF-8' in Caller(tmp_path).call(upstream.url + path, more=['--credential-file', file]).stderr
    assert not upstream.seen(path)


@pytest.mark.parametrize('words', [['serve'], ['store'], ['store', 'migrate']])
@pytest.mark.parametrize('url', ['postgresql://user:hunter2@127.0.0.1/db', 'postgresql:///db?password=hunter2'])
def test_a_misplaced_store_url_is_not_printed(words, url):
    done = command(*words, url)
    assert done.returncode == 2 and '<URL>' in done.stderr and 'hunter2' not in done.stdout + done.stderr
