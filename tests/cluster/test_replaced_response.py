"""Replacing a supplied response with several gateways."""
import json

from harness.upstream import drop


def test_other_gateway_replays_the_replacement_at_once(pair, upstream):
    """A large response has a row of its own."""
    first, second = pair(version=2, undeclared='keyed', accounts={'from': 'credential'})
    upstream.plan('/orders', drop())
    operation = first.post('/orders', 'order-1', account='Bearer shop').operation
    for number, size in enumerate((1, 100_000, 100_000, 1)):
        response = {'id': number, 'text': 'x' * size}
        decision = {'happened': True, 'why': 'checked', 'response': json.dumps(response)}
        decider = second if number % 2 else first
        assert decider.operator(f'/api/operations/{operation}/resolve', 'POST', decision).status == 200
        for gateway in (first, second) * 3:
            assert gateway.post('/orders', 'order-1', account='Bearer shop').json() == response
    assert upstream.effects('/orders') == 1
