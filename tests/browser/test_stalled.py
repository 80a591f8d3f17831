"""The console lists stalled jobs and queued writes, and ends them."""
import pytest

from harness.gate import Gate, config
from harness.upstream import answer
from harness.waiting import eventually

ACTIONS = {'deploy': {'route': 'POST /deploy', 'job': {'state': '/status', 'completed': ['done'], 'every': '100ms'}},
           'mail': {'route': 'POST /mail', 'dispatch': 'outbox', 'client_mode': 'native'},
           'refund': {'route': 'POST /refund', 'unique': {'by': ['order']}, 'finish': '10m',
                      'probe': {'get': '/refunds?order={order}', 'found': {'status': 200}, 'absent': {'status': 404}}}}


@pytest.fixture
def gate(upstream, tmp_path):
    settings = config(upstream, version=2, actions=ACTIONS, accounts={'from': 'credential'},
                      outbox={'first_pause': '10m', 'max_pause': '10m'})
    running = Gate(tmp_path / 'gate', None, settings).start()
    yield running
    running.stop()


def open_stalled(page, gate, path):
    """Sends a write, and follows its link on the Unknown page. Returns a function that reads its state."""
    id = gate.post(path, 'one', account='Bearer ci').operation
    eventually(lambda: gate.operator(f'/api/operations/{id}').json().get('needs_operator'))
    page.use_link()
    page.open('unknown')
    page.wait_text('Stalled writes')
    page.shot('unknown-stalled')
    page.wait_for(f'table a[href$="{id}"]').click()
    page.wait_text('This write needs an operator')
    return lambda: gate.operator(f'/api/operations/{id}').json()['state']


def test_job_is_resolved(page, gate, upstream):
    upstream.always('/deploy', answer(202, [('Location', '/job')]))
    upstream.always('/job', answer(404, works=False))
    state = open_stalled(page, gate, '/deploy')
    page.click(lambda: page.wait_for('.notice a'), 'the link to the job')
    page.press('Mark as executed…')
    page.write('textarea[name=why]', 'it is live')
    page.press('Mark as executed')
    page.wait_text('Recorded as executed')
    assert (state(), upstream.effects('/deploy')) == ('completed', 1)


def test_queued_write_is_sent(page, gate, upstream):
    upstream.plan('/mail', answer(401, works=False))
    state = open_stalled(page, gate, '/mail')
    send, cancel = page.all('.decisions summary')
    assert (send.text, cancel.text) == ('Send…', 'Cancel…')
    send.click()
    page.write('.decisions input[name=why]', 'the token works again')
    page.press('Send now')
    eventually(lambda: state() == 'completed')
    assert upstream.effects('/mail') == 1


def test_write_that_failed_unheard_is_dismissed(page, gate, upstream):
    upstream.plan('/mail', answer(402, works=False))
    state = open_stalled(page, gate, '/mail')
    page.wait_for('.decisions summary').click()
    page.write('.decisions input[name=why]', 'sent by hand')
    page.shot('operation-dismiss')
    page.press('Dismiss')
    page.wait_no_text('This write needs an operator')
    assert (state(), gate.operator('/api/operations?needs_operator=true').json()['operations']) == ('failed', [])


def test_finishing_is_shown_and_stopped(page, gate, upstream):
    upstream.plan('/refund', answer(503, works=False))
    upstream.always('/refunds', answer(404, works=False))
    id = gate.post('/refund', 'one', json={'order': 7}, account='Bearer ci').operation
    page.use_link()
    page.open(f'operations/{id}')
    page.wait_text('If this write is missing, the gateway will send it by itself')
    page.wait_for('.decisions summary').click()
    page.write('.decisions input[name=why]', 'no longer wanted')
    page.shot('operation-finishing')
    page.press('Stop finishing')
    page.wait_text('The gateway will not send this write by itself')
    assert gate.operator(f'/api/operations/{id}').json()['will_send'] is False
