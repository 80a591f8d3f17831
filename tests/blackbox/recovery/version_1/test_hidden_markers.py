"""The cases of ../test_hidden_markers.py that only version 1 has."""
from ..tracker import Tracker
from .. import test_hidden_markers

config_of_file = test_hidden_markers.config_of_file
shell = test_hidden_markers.shell


def test_the_gateways_own_tools(gate, shell, upstream, number):
    def call(**arguments):
        return client.call('counterfoil_request', **arguments)['structuredContent']['body']
    tracker, client = Tracker(upstream, 'notes', number), shell.attach('--data', gate.data)
    assert call(method='POST', path=tracker.path, body={'body': 'a'})['body'] == 'a'
    assert call(method='GET', path=f'/list/{number}')['items'][0]['body'] == 'a'
    assert 'counterfoil:' in tracker.items[0]['body']
