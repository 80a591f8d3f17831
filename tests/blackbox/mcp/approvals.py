"""An operator of the background gateway."""


def state(host, id):
    return host.console()(f'/api/operations/{id}')['state']


def approve(host, id):
    fingerprint = host.console()(f'/api/operations/{id}')['fingerprint']
    ran = host.run('approve', id, '--yes', '--fingerprint', fingerprint)
    assert ran.returncode == 0, ran.stderr
