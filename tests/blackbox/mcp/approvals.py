"""An operator of the background gateway."""
from harness.mcp import PER_CONTENT

APPROVED = {**PER_CONTENT, 'approval': {'when': 'always'}}
NO_WAIT = {'io.counterfoil/wait': 0}  # or the call would wait for the decision


def state(host, id):
    return host.console()(f'/api/operations/{id}')['state']


def approve(host, id):
    fingerprint = host.console()(f'/api/operations/{id}')['fingerprint']
    ran = host.run('approve', id, '--yes', '--fingerprint', fingerprint)
    assert ran.returncode == 0, ran.stderr
