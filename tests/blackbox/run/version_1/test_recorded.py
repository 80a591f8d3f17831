"""Unnamed HTTP writes under `undeclared: record` pass as they are, and leave an operation."""
import pytest

from .test_named import Agent
from .test_task import without_key

ONLY = ('--only', 'POST /pay by invoice')


@pytest.fixture
def start(file_shell, plain):
    return lambda *options, task=None: Agent(file_shell, plain, task, *ONLY, *options)


@without_key
def test_a_recorded_delete_lets_a_task_create_its_item_again(start, plain):
    for name in ('obj_1', 'obj_3'):
        agent = start('--guard', 'POST /items', '--exact', task='deletes')
        assert agent.result('/items', {}) == name
        agent.result(f'/items/{name}', method='DELETE')
        agent.run.end()


def test_guard_and_once_keep_their_rules(start, plain):
    agent = start('--guard', 'POST /a', '--once', 'POST /b')
    assert [agent.result(path, {}) for path in ('/a', '/a', '/b', '/b')] == [
        'obj_1', 'possible-repeat', 'obj_2', 'obj_2']
    assert agent.result('/a', method='GET', headers={'X-HTTP-Method-Override': 'POST'}) == 'method-override'
