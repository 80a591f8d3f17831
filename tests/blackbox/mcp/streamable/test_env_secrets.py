"""Secrets in a command's environment reach neither agents, nor the log, nor the store."""
import json

from harness.mcp import outcome
from harness.waiting import eventually

ENV = {'KEY': {'secret': 'key'}, 'LONGER': {'secret': 'longer'}}


def test_results_are_masked_before_they_are_stored(site):
    site.start(child={'env': ENV})
    site.set_secret('key', 'pä"ss/€\\🔑word')
    site.set_secret('longer', 'pä"ss/€\\🔑word-and-more')
    keyed = {'headers': {'Idempotency-Key': 'one'}, 'env': list(ENV)}
    results = [site.client().call('look', env=list(ENV)), site.client().call(**keyed)]
    site.gate.stop()
    site.start(child={'env': ENV})
    for name in 'key', 'longer':
        site.set_secret(name, f'another-{name}')  # this gateway has nothing to mask in that result
    results.append(site.client().call(**keyed))
    assert outcome(results[-1]) == 'replayed'
    assert [result['structuredContent']['env'] for result in results] == [['[redacted]'] * 2] * 3


def test_secret_is_masked_after_it_was_replaced(site):
    client = site.start(child={'env': {'KEY': ENV['KEY']}}).client()
    site.set_secret('key', 'the-old-secret')
    call = client.begin(hold=1, env=['KEY'])
    eventually(site.effects)
    site.set_secret('key', 'the-new-secret')
    site.release()
    assert call.result()['structuredContent']['env'] == ['[redacted]']


def test_logged_output_is_masked_before_it_is_shortened(site):
    command = ['sh', '-c', 'echo "key: $KEY"; echo "key: $KEY" >&2; exec "$@"', 'sh', *site.command]
    client = site.start(child={'command': command, 'env': {'KEY': ENV['KEY']}}).client()
    site.set_secret('key', 'long-secret' * 30)
    client.call('look')
    for event in 'mcp-output-dropped', 'mcp-server-stderr':
        site.gate.wait_log(event)
        assert 'key: [redacted]' in [json.loads(line)['line'] for line in site.gate.log if event in line]
