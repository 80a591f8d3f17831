"""The file of docs/guide/workers.md. tests/interop/workers runs it with real queues."""
import json

import pytest
import yaml

from harness.gate import ROOT
from harness.walk import blocks

[(_, FILE)] = blocks((ROOT / 'docs/guide/workers.md').read_text(), 'config')


def test_guide_shows_the_examples_file():
    assert (ROOT / 'examples/workers/counterfoil.yaml').read_text().endswith(FILE)


@pytest.mark.parametrize('same_user', [False, True])
@pytest.mark.parametrize('has_api_keys', [False, True])
def test_changed_retry_on_another_worker_never_pays_again(start_gate, upstream, has_api_keys, same_user):
    settings = yaml.safe_load(FILE)
    settings['upstreams']['default'].update(url=upstream.url, same_user=same_user)
    if not has_api_keys:
        settings['accounts'] = {'from': 'credential'}
    gate, mark = start_gate(config=json.dumps(settings)), upstream.mark()

    def pay(worker, task='job-1', token='first', headers=(), **fields):
        headers = [('Counterfoil-Task', task), ('Counterfoil-Attempt', worker), *headers]
        if has_api_keys:
            headers.append(('Counterfoil-Key', gate.key('billing', worker)['key']))
        return gate.post('/v1/payments', account=f'Bearer {token}', headers=headers, json={'at': 1, **fields}).status

    assert [pay('a'), pay('b'), pay('c', at=2), pay('d', headers=[('X-Worker', 'd')])] == [201, 201, 422, 422]
    assert pay('e', token='renewed') == (201 if same_user else 403)
    assert upstream.effects(since=mark) == 1
    assert pay('f', task='job-2') == 201 and upstream.effects(since=mark) == 2
