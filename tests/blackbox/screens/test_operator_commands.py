"""What the operator commands show in a terminal of 80 by 24, and the short IDs that they take."""
import datetime
import json
import os
import re
import shlex

import pytest

from contract.finishing import Shop, file
from harness.gate import BINARY, command
from harness.mcp import Host
from harness.screen import on_screen
from harness.upstream import Upstream
from harness.waiting import eventually

ACTIONS = {'pay': {}, 'finish': {'finish': '10m'}, 'ask': {'approval': {'when': 'always'}}}
PROMPT = 'Type yes to approve: '


class Desk(Shop):
    """A shop, and the terminal of its operator."""

    def make(self, action, item, *plans):
        self.plan(action, *plans)
        return self.send(item)

    def screen(self, *words, answers=(), env=(), **options):
        env = {**os.environ, 'COUNTERFOIL_DATA': str(self.gate.data), **dict(env)}
        return on_screen([BINARY.resolve(), *words], answers, env=env, **options)

    def pipe(self, *words, **options):
        return command(*words, '--data', self.gate.data, **options)


@pytest.fixture
def desk(start_gate):
    api = Upstream()
    yield Desk(start_gate(None, file(api, ACTIONS, tokens={'max_wait': '1ms'}) | {'undeclared': 'record'}), api, 1)
    api.stop()


def test_status_counts_what_its_command_lists(desk):
    # Shows that a write which the gateway is finishing is not counted as a person's work.
    desk.make('finish', 'INV-1', 502)
    assert 'Unknown 1 0 need you, 1 is being finished. To approve' in desk.screen('status').text
    lost = desk.make('pay', 'INV-2', 502)
    assert 'Unknown 2 1 needs you, 1 is being finished. Run counterfoil op resolve' in desk.screen('status').text
    listed = json.loads(desk.pipe('op', 'list', '--needs-operator', '--json').stdout)['operations']
    assert [each['id'] for each in listed] == [lost.operation]
    for query in 'state=unknown&needs_operator=true', 'needs_operator=true':
        assert desk.gate.operator(f'/api/operations/count?{query}').json() == {'count': 1, 'finishing': 1}
    assert desk.gate.operator('/api/operations?state=completed&needs_operator=true').status == 400
    document = json.loads(desk.pipe('status', '--json').stdout)
    assert document['unknown'] == 2 and 'unblocked' not in document


def test_list_has_one_row_for_each_write(desk):
    # Shows the short ID, local time, action, key and state in a terminal, and the full ID in a pipe.
    writes = [desk.make('pay', 'INV-1'), desk.make('pay', 'INV-2' + ' of May' * 12, 502), desk.make('ask', 'INV-3')]
    desk.gate.post('/repos/dev/shop/issues', None, json={}, headers=[('Counterfoil-Key', desk.key)])
    eventually(lambda: len(desk.pipe('op', 'list').stdout.splitlines()) == 5)
    screen = desk.screen('op', 'list', env={'TZ': 'EAST-3'})
    assert len(screen.rows) == 5 and re.search(r'POST +/repos/dev/shop/issues +completed', screen.rows[1])
    patterns = r'pay +INV-1\S* +completed', r'pay +INV-2 of May.*… +unknown', r'ask +INV-3\S* +awaiting_approval'
    for row, write, rest in zip(screen.rows[:1:-1], writes, patterns, strict=True):
        created = datetime.datetime.fromisoformat(desk.show(write)['created']) + datetime.timedelta(hours=3)
        assert re.match(rf'{write.operation[-8:]}  .*{created:%H:%M}\S* +{rest}', row), screen
        assert f'\n{write.operation}  ' in desk.pipe('op', 'list').stdout


def test_list_tells_paths_apart_and_fits_wide_characters(desk):
    desk.make('pay', 'INV-1')
    assert re.search(r'pay +INV-1 +completed', desk.screen('op', 'list').rows[1])
    Desk(desk.gate, desk.upstream, 22).make('pay', 'INV-1')
    desk.make('pay', '支払い' * 15)
    rows = desk.screen('op', 'list').rows
    assert 'INV-1 in 22 ' in rows[2] and 'INV-1 in 1 ' in rows[3] and '…' in rows[1]
    assert max(len(row) + sum(letter in '支払い' for letter in row) for row in rows) <= 80


def test_explain_names_the_next_step(desk):
    lost, waiting = desk.make('pay', 'INV-1', 502), desk.make('ask', 'INV-2')
    assert f'    counterfoil approve {waiting.operation}' in desk.screen('op', 'explain', waiting.operation).lines
    screen = desk.screen('op', 'explain', lost.operation)
    [line] = [line for line in screen.lines if '--did-not' in line]
    assert len(screen.rows) <= 24 and 'forwarded' in screen.text.partition('EVENT')[2], screen
    assert desk.screen(*shlex.split(line)[1:]).status == 0 and desk.show(lost)['state'] != 'unknown'


def test_list_keeps_what_its_filters_show(desk):
    # Shows a refusal's cause and an unknown write's status, and that a plain list mentions a hidden refusal.
    desk.make('pay', 'INV-1' + ' of May' * 12)
    refused = desk.send('INV-1' + ' of May' * 12, amount=50)
    desk.make('pay', 'INV-2', 502)
    desk.send('INV-2')
    eventually(lambda: desk.pipe('op', 'list', '--refused').stdout and desk.pipe('op', 'list', '--held').stdout)
    assert refused.status >= 400
    assert re.search(r'INV-1.*completed +request-differs: amount', desk.screen('op', 'list', '--refused').rows[1])
    assert re.search(r'INV-2.*unknown +502 +1', desk.screen('op', 'list', '--needs-operator').rows[1])
    assert '--refused shows why' in desk.screen('op', 'list').text


def test_explain_fits_whatever_the_history(desk):
    # Shows the verdict, a folded timeline and the gateway's promise, and that op show has the details.
    paid = desk.make('pay', 'INV-1')
    for _ in range(70):
        desk.send('INV-1')
    screen = desk.screen('op', 'explain', paid.operation[-8:])
    assert 'forwarded 1 time, replayed 70 times' in screen.text and ' 70 replayed' in screen.text
    assert 'docs/guide/recovery.md' in screen.text and f'op show {paid.operation}' in screen.text
    for number in range(20):
        desk.key = desk.gate.key('shop-1', f'agent-{number}')['key']
        desk.send('INV-1')
    eventually(lambda: desk.show(paid)['attempt_count'] == 91)
    varied = desk.screen('op', 'explain', 'INV-1')
    assert re.search('forwarded: created.* 85 other events.*agent-19', varied.text), varied
    finishing = desk.screen('op', 'explain', desk.make('finish', 'INV-2', 502).operation)
    assert 'Do not make it another way' in finishing.text
    assert max(len(each.rows) for each in (screen, varied, finishing)) <= 24
    assert 'credential key_' in desk.screen('op', 'show', paid.operation).text
    assert desk.pipe('op', 'explain', paid.operation).stdout.count('  replayed  ') >= 70


def test_explain_fits_many_matches(desk, tmp_path):
    # Shows one value in thirty writes, with the messages of a proof on the same screen.
    for number in range(30):
        Desk(desk.gate, desk.upstream, number + 2).make('pay', 'INV-1')
    screen = desk.screen('op', 'explain', 'INV-1', '--proof', tmp_path / 'proof')
    assert screen.status == 0 and len(screen.rows) <= 24, screen
    assert '30 operations, 30 completed' in screen.text and 'add | less for the rest' in screen.text


def test_explain_promises_no_retry_of_a_write_that_is_only_probed(desk):
    lost = desk.make('pay', 'INV-1', 502)
    eventually(lambda: 'Next retry' in desk.pipe('op', 'show', lost.operation).stdout)
    shown = desk.screen('op', 'explain', lost.operation).text
    assert 'Next retry' not in shown and 'Reserved' not in shown and 'unknown outcome' in shown


def test_commands_take_a_short_id(desk, tmp_path):
    # Shows that each command reaches the right operation, and that one which changes it names it.
    paid, denied, cancelled = desk.make('pay', 'INV-1'), desk.make('ask', 'INV-2'), desk.make('ask', 'INV-3')
    lost = [desk.make('pay', f'LOST-{number}', 502) for number in range(3)]
    for words, write, state in [
            (['deny'], denied, 'cancelled'), (['op', 'cancel'], cancelled, 'cancelled'),
            (['op', 'resolve', '--happened'], lost[0], 'completed'), (['op', 'erase'], lost[0], 'completed'),
            (['op', 'repeat', '--free-key'], paid, 'completed')]:
        done = desk.pipe(*words, write.operation[-8:].lower(), '--why', 'checked')
        assert done.returncode == 0 and f' is {write.operation}\n' in done.stderr, done
        assert desk.show(write)['state'] == state
    short = [write.operation[-8:] for write in lost[1:]]
    assert desk.pipe('op', 'probe', short[0]).stdout.startswith(f'Operation    {lost[1].operation}')
    assert desk.pipe('op', 'resolve', *short, '--happened', '--why', 'seen', stdin='y\n').returncode == 0
    assert [desk.show(write)['state'] for write in lost] == ['completed'] * 3
    assert json.loads(desk.pipe('op', 'show', paid.operation[-8:], '--json').stdout)['id'] == paid.operation
    assert paid.operation in eventually(lambda: desk.pipe('audit', 'show', '--op', paid.operation[-8:]).stdout)
    assert 'tlog-proof' in desk.pipe('audit', 'prove', paid.operation[-8:], '--out', tmp_path).stdout


def test_a_short_id_without_a_match_or_with_yes_changes_nothing(desk):
    lost, asked = desk.make('pay', 'INV-1', 502), desk.make('ask', 'INV-2')
    for words, message in [
            (['op', 'resolve', lost.operation[-8:], '--happened', '--why', 'x', '--yes'], '--yes needs the full ID'),
            (['approve', asked.operation[-8:], '--yes', '--fingerprint', desk.show(asked)['fingerprint']], 'full ID'),
            (['op', 'cancel', 'ZZZZZZZZ', '--why', 'x'], 'no recent operation has an ID that ends in ZZZZZZZZ'),
            (['op', 'cancel', asked.operation[-7:], '--why', 'x'], 'invalid operation ID'),
            (['op', 'show', 'ZZZZZZZZ'], 'no recent one has this short ID')]:
        done = desk.pipe(*words)
        assert done.returncode == 2 and message in done.stderr, done
    assert [desk.show(write)['state'] for write in (lost, asked)] == ['unknown', 'awaiting_approval']


def test_a_key_may_look_like_a_short_id(desk):
    paid = desk.make('pay', '20270001')
    assert all(paid.operation in desk.pipe('op', verb, '20270001').stdout for verb in ('show', 'explain'))


@pytest.mark.parametrize('is_old', [False, True])
@pytest.mark.every_case
def test_two_ids_with_one_ending_are_refused(is_old):
    # A mock lists them, because no test can wait for 40 equal random bits. An old one may still wait for a person.
    ids, api = [f'op_{digit * 18}ABCD1234' for digit in '01'], Upstream()

    def list_them(exchange):
        is_listed = not is_old or 'state=awaiting_approval' in exchange.request.target
        page = {'operations': [{'id': id} for id in ids], 'next': None} if is_listed else {'next': ids[0]}
        exchange.answer(200, [], json.dumps(page).encode())

    api.always('/api/operations', Shop.behaviour(list_them))
    try:
        done = command('op', 'cancel', 'ABCD1234', '--why', 'x', '--admin', api.url, env={'COUNTERFOIL_KEY': 'key'})
    finally:
        api.stop()
    assert done.returncode == 2 and f'both {ids[0]} and {ids[1]} end in ABCD1234' in done.stderr, done


def test_today_and_yesterday_begin_at_local_midnight(desk):
    # The zone's clock shows noon, so midnight is far away.
    lost = desk.make('pay', 'INV-1', 502)
    env = {'TZ': f'ZONE{datetime.datetime.now(datetime.UTC).hour - 12:+}'}
    eventually(lambda: lost.operation in desk.pipe('audit', 'show').stdout)
    for words in ['op', 'list'], ['audit', 'show'], ['op', 'resolve', '--happened', '--dry-run']:
        for day in 'today', 'yesterday':
            assert lost.operation in desk.pipe(*words, '--since', day, env=env).stdout
        assert lost.operation not in desk.pipe(*words, '--until', 'today', env=env).stdout


def test_approve_asks_an_approver_about_each(desk):
    # Shows yes, skip and stop, oldest first. The end of a long answer does not answer the next question.
    asked = [desk.make('ask', f'INV-{number}') for number in range(5)]
    env = {'COUNTERFOIL_KEY': desk.gate.key('shop-1', 'ann', 'approver')['key']}
    assert 'To approve 5 Run counterfoil approve' in desk.screen('status').text
    assert (piped := desk.pipe('approve')).returncode == 2 and 'approve needs OP' in piped.stderr
    answers = [(PROMPT, line) for line in ('', 'yes', 'x' * 63 + 'yes', 'stop')]
    screen = desk.screen('approve', answers=answers, env=env)
    assert screen.status == 1 and 'Request 4 of 5' in screen.text and 'Request 5' not in screen.text
    assert 'cannot be sent' not in screen.text and 'Summary' not in screen.text
    desk.wait(asked[1], state='completed')
    assert desk.screen('approve', asked[4].operation[-8:], answers=[(PROMPT, 'yes')], env=env).status == 0
    desk.wait(asked[4], state='completed')
    assert [made['item'] for made in desk.made] == ['INV-1', 'INV-4']
    assert desk.screen('approve', answers=[(PROMPT, 'yes')] * 3, env=env).status == 0
    assert 'nothing is waiting' in desk.screen('approve', env=env).text


@pytest.fixture
def host(tmp_path):
    (tmp_path / 'my home').mkdir()
    host = Host(tmp_path / 'my home')
    host.data = host.home / '.local/state/counterfoil/projects/0123456789abcdef'
    host.env['COUNTERFOIL_DATA'] = ''
    yield host
    host.stop()


def connect(host):
    typed = {'tool': 'mail/typed', 'unique': {'per': 'content'}, 'approval': {'when': 'always'}}
    return host.connect(*host.configure(version=2, undeclared='record', tokens={'max_wait': '1ms'},
                                        mcp_servers={'mail': {}}, actions={'typed': typed}), '--name', 'mail')


def host_screen(host, *words, answers=(), cwd=None):
    return on_screen([BINARY.resolve(), *words], answers, cwd=cwd or host.home, env={**os.environ, **host.env})


def test_tool_calls_beside_their_file(host):
    # Shows a recorded call's masked arguments without a preface, and an approval after the host has closed.
    client = connect(host)
    client.call(password='hunter2', to='ann')
    client.call('typed', to='bob')
    client.close()
    eventually(lambda: len(host.run('op', 'list').stdout.splitlines()) == 3)
    listed = host_screen(host, 'op', 'list')
    assert len(listed.rows) == 3 and re.search('typed to=bob awaiting_approval.*write to=ann completed', listed.text)
    assert 'using the gateway in' in host.run('op', 'list').stderr
    assert 'is not connected' in json.loads(host.run('op', 'list', '--json').stdout)['operations'][0]['obstacle']
    screen = host_screen(host, 'approve', answers=[(PROMPT, 'yes')])
    assert screen.status == 0 and 'cannot be sent yet, and stays queued: its MCP server is not connected' in screen.text
    assert 'start the MCP host to send it' in screen.text
    assert host.effects() == 1


def test_without_a_gateway_the_projects_are_listed(host, tmp_path):
    # Shows that the printed option selects the project.
    connect(host).call(to='ann')
    (host.data.parent / 'unused').mkdir()
    screen = host_screen(host, 'op', 'list', cwd=tmp_path)
    running, stopped = (shlex.split(line) for line in screen.lines[-2:])
    assert screen.status == 1 and running == ['running', '--config', str(host.home / 'counterfoil.yaml')]
    assert stopped == ['stopped', '--data', str(host.data.parent / 'unused')]
    eventually(lambda: 'to=ann' in host_screen(host, 'op', 'list', *running[1:], cwd=tmp_path).text)
