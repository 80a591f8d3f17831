"""The cases of ../test_finding_the_gateway.py that only version 1 has."""
from harness.gate import command


def test_the_example_points_to_a_short_valid_starter(tmp_path):
    assert 'config example --starter' in command('config', 'example').stdout.splitlines()[0]
    starter = tmp_path / 'gate.yaml'
    starter.write_text(command('config', 'example', '--starter').stdout)
    assert len(starter.read_text().splitlines()) < 25
    assert command('config', 'check', '--config', starter).stdout == f'{starter} is valid\n'
