"""A server's errors, and what the model reads about earlier results."""
import base64
import json
import os
import random
import shlex
import signal

import pytest

from harness.mcp import outcome, text
from harness.waiting import eventually

ENCODED = base64.b64encode(random.Random(1).randbytes(70_000)).decode()


@pytest.mark.parametrize('code, message', [(-32603, 'broken'), (-32602, 'Invalid tools/call result: broken'),
                                           (-32602, 'Output validation error: broken')])
def test_with_an_action_an_error_stays_unknown(host, code, message):
    options = host.configure(mcp_servers={'mail': {}}, actions={'mail.send': {'tool': 'mail/write'}})
    client = host.connect(*options, '--name', 'mail')
    for _ in 'ab':
        result = client.call(reply={'error': {'code': code, 'message': message}})
        assert outcome(result) == 'unknown' and 'broken' in text(result)
        assert 'Do not run the commands below yourself' in text(result) and '--happened' not in text(result)
    assert host.effects() == 1


def test_the_printed_command_shows_what_to_look_for(host, client):
    result = client.call(title='Fix the \x1b[31mbuild', labels=[{'name': 'needle-7'}], body='é\n' * 5000,
                         login={'password': 'hunter2'}, api_key='hunter3', reply={'result': 7})
    [printed] = [line for line in text(result).splitlines() if line.startswith('counterfoil op show')]
    shown = host.run(*shlex.split(printed)[1:]).stdout
    assert all(part in shown for part in ('/write', 'title: Fix the', 'labels/0/name: needle-7', 'body: é', '…',
                                          'login/password', '--happened or --did-not')), shown
    assert 'hunter' not in shown and '\x1b' not in shown and len(shown) < 5000
    host.stop_gateway()
    assert not any(b'needle-7' in file.read_bytes() for file in host.data.rglob('*') if file.is_file())


@pytest.mark.parametrize('result, quoted', [
    ({'content': [{'type': 'text', 'text': 'Took "it"'}, {'type': 'image', 'mimeType': 'image/png', 'data': ENCODED}]},
     'Took "it"\n[image omitted: image/png]'),
    ({'content': [{'type': 'resource', 'resource': {'uri': 'file:///a.pdf', 'blob': ENCODED}}]}, 'file:///a.pdf'),
    ({'content': [{'type': 'text', 'text': f'See data:image/png;base64,{ENCODED} above'}]}, 'omitted] above'),
    ({'content': [{'type': 'text', 'text': base64.encodebytes(base64.b64decode(ENCODED)).decode()}]}, 'omitted]'),
    ({'content': [], 'structuredContent': {'name': 'a.png', 'bytes': ENCODED}}, 'a.png'),
    ({'content': [{'type': 'text', 'text': 'é line\n' * 20_000}]}, 'the rest is omitted'),
], ids=['image', 'blob', 'data-url', 'wrapped', 'structured', 'long'])
def test_a_held_repeat_quotes_briefly(host, client, result, quoted):
    assert client.call(reply={'result': result})['content'] == result['content']
    held = client.call(reply={'result': result})
    assert text(held).startswith('Counterfoil: held. This call was not run') and quoted in text(held)
    assert len(text(held)) < 3000 and ENCODED[:16] not in json.dumps(held) and host.effects() == 1


def test_a_write_behind_a_stalled_server_is_withdrawn_at_its_timeout(host, clock):
    host.use(clock)
    client = host.connect(*host.configure(mcp={'timeout': '300ms'}))
    with clock.paused():
        client.call('look')
        pid = client.request('ping')['pids'][0]
    os.kill(pid, signal.SIGSTOP)
    try:
        assert outcome(client.call(fills_the_pipe='x' * 500_000)) == 'unknown'
        assert outcome(client.call(behind=1)) == 'not_sent'
    finally:
        os.kill(pid, signal.SIGCONT)
    with clock.paused():
        client.request('ping')
    assert (len(host.received('fills_the_pipe')), host.received('behind')) == (1, [])
    eventually(lambda: outcome(client.call(behind=1)) != 'not_sent')
    eventually(lambda: len(host.received('behind')) == 1)
