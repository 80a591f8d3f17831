"""The proxy listener's settings."""
from harness.fleet import proxy_config
from harness.gate import command, yaml


def test_tunnel_needs_a_listener(api, tmp_path):
    (tmp_path / 'gate.yaml').write_text(yaml(proxy_config(api, proxy={'tunnel': ['a.example.test']})))
    done = command('config', 'check', str(tmp_path / 'gate.yaml'))
    assert done.returncode != 0 and 'set proxy.listen' in done.stderr
