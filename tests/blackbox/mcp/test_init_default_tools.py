"""Enter in mcp init protects each tool that may write, unless its name or its server says that a repeat is harmless."""
import json
import re
from typing import Any

import pytest

from harness.gate import ROOT

from .user import User

pytestmark = pytest.mark.every_case
GROUPS = {
    'may write': ['pay_invoice', 'deploy_site', 'forward_email', 'issue_write', 'charge_card', 'refund_payment',
                  'transfer_funds', 'place_order', 'request_planning', 'schedule_email', 'run_payroll', 'open_ticket',
                  'execute_trade', 'task_list_create', 'create_check_run', 'add_list_item', 'find_and_send',
                  'sendMail', 'move_funds', '请求付款', 'complete_checkout', 'complete_purchase', 'check_out',
                  'verify_and_charge', 'check_balance_and_transfer', 'cancel_and_refund', 'list_add_member',
                  'help_scout_create_conversation', 'terminal_create_checkout'],
    'overwrite': ['create_or_update_file', 'write_file', 'issue__edit', 'setStatus', 'mark_task_done',
                  'update_or_create_file'],
    'delete': ['delete_post', 'comment_remove', 'cancel_order'],
    'run a command': ['run_tests', 'execute_sql', 'run_command', 'exec', 'container_run'],
    'navigate': ['browser_type', 'navigate', 'open_url'],
    'read': ['get_post', 'order_list', 'pull_request_read', 'get_create_options', 'get_checkout', 'search_and_fetch']}


def press_enter(user: User, *tools: object) -> tuple[set[str], str]:
    user.add(hub=user.server('hub', *tools))
    said = user.answer(['', ''], '--yes').stdout
    return {tool.removeprefix('hub/') for tool in user.actions()} - {'write', 'typed', 'job'}, said


def test_each_tool_is_listed_under_its_reason(user: User) -> None:
    protected, said = press_enter(user, *(name for names in GROUPS.values() for name in names))
    assert protected == set(GROUPS['may write'])
    listed = dict(re.findall(r'(?m)^(These .*):\n((?: +\d+  .*\n)+)', said))
    for (heading, rows), (reason, names) in zip(listed.items(), GROUPS.items(), strict=True):
        assert reason in heading and set(re.findall(r'hub/(\S+)', rows)) >= set(names)


def test_annotations_outrank_the_name(user: User) -> None:
    protected, said = press_enter(user, {'name': 'create_preview', 'annotations': {'readOnlyHint': True}},
                                  {'name': 'create_folder', 'annotations': {'idempotentHint': True}},
                                  {'name': 'send_mail', 'annotations': {'destructiveHint': True}})
    assert protected == {'send_mail'} and re.search(r'safe to repeat:\n +6  hub/create_folder', said)


def test_the_user_can_reverse_each_guess(user: User) -> None:
    user.add(hub=user.server('hub', 'pay', 'update', {'name': 'create', 'annotations': {'idempotentHint': True}}))
    user.answer(['5 7', ''], '--yes')
    assert set(user.actions()) == {'hub/update', 'hub/create'}


def test_mistakes_on_real_servers_are_those_in_the_manual(user: User) -> None:
    servers: list[dict[str, Any]] = json.loads((ROOT / 'tests/vectors/mcp-tools.json').read_text())['servers']
    user.add(**{f's{n}': user.server(f's{n}', *({'name': name, 'annotations': hints} for name, hints in
                                                (server['writes'] | server['others']).items()))
                for n, server in enumerate(servers)})
    user.answer(['', ''], '--yes')
    writes, others = ({f's{n}/{name}' for n, server in enumerate(servers) for name in server[label]}
                      for label in ('writes', 'others'))
    missed, needless = writes - user.actions().keys(), others & user.actions().keys()
    print('missed', sorted(missed), 'needless', sorted(needless), sep='\n')
    figures = f'missed {len(missed)} of {len(writes)} writes, and protected {len(needless)} of {len(others)} other'
    assert figures in (ROOT / 'docs/reference/mcp.md').read_text(), figures
