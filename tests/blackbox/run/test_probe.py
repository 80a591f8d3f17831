"""`op probe` tests a profile on a write that completed under a run."""
import json

from harness.upstream import behaviour

ISSUES = '/api/v1/repos/o/r/issues'


def test_a_completed_write_is_probed_during_and_after_its_run(shell, api):
    items = []

    def serve(exchange):
        request = exchange.request
        if request.method == 'POST':
            items.append({'id': 1, **request.json()})
        status = 401 if request.get('Authorization') != 'token t' else 201 if request.method == 'POST' else 200
        exchange.answer(status, [('Content-Type', 'application/json')],
                        json.dumps(items if request.method == 'GET' else items[0]).encode())
    api.always(ISSUES, behaviour(serve))
    profile, credential = ('--profile', 'gitea=' + api.url.removeprefix('https://')), ('-H', 'Authorization: token t')
    write = ('curl', '-sf', *credential, '-H', 'Idempotency-Key: k', '--json', '{"title": "Pump leaks"}')
    assert shell.under(profile, (*write, api.url + ISSUES)).returncode == 0
    [operation] = shell.ask('op', 'list')['operations']
    probe = ('op', 'probe', operation['id'], *credential)
    assert shell.ask(*probe)['verdict'] == 'found'
    shell.stop_gateway()
    ran = shell.under(profile, (shell.binary, *probe))
    assert ran.returncode == 0 and 'finds this completed write' in ran.stdout, ran.stdout
