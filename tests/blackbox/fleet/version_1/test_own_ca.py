"""CAs as operators have them: the proxy's own, and an upstream's ca_file."""
import ssl

import pytest
import yaml

from harness.gate import command


@pytest.mark.parametrize('version', [{}, {'version': 2}])
def test_check_names_an_unusable_ca_file(tmp_path, certs, version):
    roots, file, pem = tmp_path / 'roots.crt', tmp_path / 'gate.yaml', certs.ca.read_bytes()
    upstream = {'url': 'https://localhost', 'ca_file': str(roots)}
    file.write_text(yaml.safe_dump({**version, 'upstreams': {'default': upstream}}))
    for content, is_bad in [(b'', True), (ssl.PEM_cert_to_DER_cert(pem.decode()), True), (pem + pem[:200], True),
                            (certs.key.read_bytes(), True), (b'# roots\n' + pem + pem, False)]:
        roots.write_bytes(content)
        ran = command('config', 'check', file)
        assert (str(roots) in ran.stderr, ran.returncode != 0) == (is_bad, is_bad and bool(version))
