"""docs/guide/charged-twice.md with a file that has no actions."""
from .. import test_charged_twice_guide as current

config, serve = current.config, current.serve


def test_without_a_declared_field(serve, config, sandbox, tmp_path):
    del config['version'], config['actions']
    config['accounts'] = {'from': 'key'}
    current.check_without_a_declared_field(serve, config, sandbox, tmp_path)
