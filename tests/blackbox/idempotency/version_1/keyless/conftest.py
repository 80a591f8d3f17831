"""A gateway that generates keys, with one action of each kind."""
import pytest

from harness.keyless import Keyless
from harness.rules import needed, ruled

NAMED = {'fields': {'name': needed()}, 'unknown_fields': 'keep'}
ACTIONS = {
    'guarded': {'route': 'POST /guarded/{n}'},
    'repeatable': {'route': 'POST /repeatable/{n}', 'repeatable': True},
    'unique': {'route': 'POST /unique/{n}', **NAMED, 'unique': {'by': ['name']}},
    'brief': {'route': 'POST /brief/{n}', 'repeat_window': '0s'},
    'strict': {'route': 'POST /strict/{n}', 'without_token': 'refuse'},
    'natural': {'route': 'PUT /natural/{n}', 'natural': True},
    'approved': {'route': 'POST /approved/{n}', **NAMED, 'approval': {'when': 'always'}},
    'stamped': {'route': 'POST /stamped/{n}',
                'fields': {'name': needed(), 'at': {'type': 'integer', 'server_assigned': True}}},
    'in_body': {'route': 'POST /in_body/{n}', 'token': {'from': 'body', 'pointer': '/key'},
                'downstream_key': {'field': 'key'}},
    'probed': {'route': 'POST /probed/{n}',
               'probe': {'get': '/find/{n}?key={token}', 'found': {'status': 200, 'at': '/data/0'},
                         'absent': {'status': 200, 'empty': '/data'}, 'settle': '0s', 'every': '100ms'}},
}


@pytest.fixture(scope='module')
def mode():
    return 'generate'


@pytest.fixture(scope='module')
def config_of_file(upstream, mode):
    return ruled(upstream, ACTIONS, without_token=mode, client_mode='auto', threads=2,
                 limits={'max_body': '64KiB'}, reads=['POST /search'], audit={'checkpoint_interval': '200ms'})


@pytest.fixture
def on(gate, upstream, account, number):
    """on(ACTION) is a client for that action. Any other name gives an undeclared route."""
    return lambda kind: Keyless(gate, upstream, account, f'/{kind}/{number}')


@pytest.fixture(params=['undeclared', 'repeatable', 'guarded'])
def client(request, on):
    """A client for each kind of route that the decision table tells apart."""
    return on(request.param)
