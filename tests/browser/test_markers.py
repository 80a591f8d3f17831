"""The console shows approvers and operators what the gateway adds to a request."""
from harness.rules import ruled


def test_an_approval_and_its_operation_show_the_marker(page, gate, upstream):
    gate.reload(ruled(upstream, {'issues.create': {
        'route': 'POST /v1/issues', 'approval': {'when': 'always'},
        'marker': {'at': '/body', 'append': ' <!-- {marker} -->'}}}))
    gate.wait_log('"reloaded"')
    id = gate.post('/v1/issues', 'a', json={'body': 'Pump leaks'}).operation
    value = gate.operation(id)['marker']['value']
    page.use_link()
    for where in ('approvals', f'operations/{id}'):
        page.open(where)
        page.wait_text('Request payload' if where == 'approvals' else 'Attempts and events')
        page.wait_text(f'<!-- {value} -->')
