"""How tools are classified, as `counterfoil mcp tools` prints it and as the gateway applies it."""
import re
import sys

import pytest

from harness.mcp import SERVER, outcome

from .steps import HELD, lose, offer, runs

AFTER_WRITE = 'repeatable after a write'
REPEATABLE_NAMES = """
    browser_click browser_navigate browser_run_code browser_file_chooser puppeteer_fill click fill_form navigate_page
    take_snapshot take_screenshot evaluate_script new_page handle_dialog performance_start_trace git_add git_commit
    git_checkout git_set_working_dir execute_sql execute_sql_prod query run_query run_command run_tests bash exec
    start_process interact_with_process kill_process force_terminate set_config_value update_issue delete_entities
    API-retrieve-a-page SQLQuery update_release update_order update_email_template delete_email delete_post
    update_reminder disable_workflow acme_update_schedule
    press_key type_text wait_for resize_page mobile_tap docker_exec shell_run db_execute update_record""".split()
READ_NAMES = 'jira_search getOrder list_payments list_posts job_status ticket_get'.split()
GUARDED_NAMES = """
    process_refund process_claim process execute_trade execute_plan run_payroll run_pipeline run_campaign
    start_instance create_issue createIssue send_email push_files post_update broadcast_update share_list
    API-post-page API-patch-block-children get_or_create_user search_and_book update_balance delete_last_message
    browser_submit_order git_create_issue git_open_pr add_comment take_payment new_customer go_live close_account
    open_ticket list_add_item view_create status_post get_next_job set_reminder new_script frobnicate поиск
    swipe_card fill_prescription reload_gift_card type_message wait_list_signup docker_run kubectl_run api_execute
    notion_new_page set_up_account remove_funds browser_checkout list_item_for_sale status_notify
    update_invoice update_subscription set_payment_method patch_balance move_funds create_or_update_payment set_add
    deploy_contract move_and_notify move_last_item edit_file patch change_set_execute update_send move_tokens
    move_usdc move_usdc_to_card move_to_card modify_margin change_euros move""".split()
REPLACING_NAMES = """
    git_push API-patch-page API-move-page create_or_update_file deploy_edge_function editJiraIssue upsert_row
    modify_email move_card_to_list change_issue_status""".split()
EDITING_NAMES = 'edit_file move_file apply_patch str_replace write_file notebook_edit acme_edit_row'.split()
NOT_EDITING_NAMES = 'save_note record_change log_expense enqueue_build grant_access move_money frobnicate'.split()


def kinds(host, *options):
    ran = host.run('mcp', 'tools', *options, '--', sys.executable, '-IS', SERVER, host.home)
    assert ran.returncode == 0, ran.stderr
    rows = [re.split(' {2,}', line.strip()) for line in ran.stdout.splitlines()[1:]]
    return {name: (kind, reason) for name, kind, reason in rows}


def test_names(host):
    offer(host, *({'name': name} for name in READ_NAMES + REPEATABLE_NAMES + GUARDED_NAMES + REPLACING_NAMES))
    found = {name: kind for name, (kind, _) in kinds(host).items()}
    assert [name for name in READ_NAMES if found[name] != 'read'] == []
    assert [name for name in REPEATABLE_NAMES if found[name] != 'repeatable'] == []
    assert [name for name in GUARDED_NAMES if found[name] != 'guarded'] == []
    assert [name for name in REPLACING_NAMES if found[name] != AFTER_WRITE] == [] and host.effects() == 0


def test_value_can_be_set_back_but_a_lost_call_is_not_repeated(host, client):
    for tool in ('update_order', 'API-patch-page', 'create_or_update_file'):
        assert [outcome(client.call(tool, value=value)) for value in 'ABA'] == ['created'] * 3
        lose(host, client, tool)
        client.call(tool, value='B')
        assert (outcome(client.call(tool, hold=1)), runs(host, tool)) == (HELD, 5)


@pytest.mark.parametrize('hint, kind, names, guarded', [
    ({'openWorldHint': False}, AFTER_WRITE, EDITING_NAMES, NOT_EDITING_NAMES),
    ({'idempotentHint': True}, 'repeatable', ['frobnicate', 'create_label', 'set_payment_method'],
     ['process_refund', 'charge_card', 'transferFunds'])])
def test_names_limit_what_a_hint_allows(host, hint, kind, names, guarded):
    offer(host, *({'name': name, 'annotations': hint} for name in names + guarded))
    found = kinds(host)
    assert [name for name in names if found[name][0] != kind] == []
    assert [name for name in guarded if found[name][0] != 'guarded'] == []


@pytest.mark.parametrize('configured', [False, True])
def test_patterns_override_annotations_and_names(host, configured):
    idempotent, closed = {'idempotentHint': True}, {'openWorldHint': False}
    offer(host, {'name': 'create_directory', 'annotations': idempotent}, {'name': 'edit_file', 'annotations': closed},
          {'name': 'pin', 'annotations': idempotent}, {'name': 'send_note', 'annotations': closed},
          {'name': 'mark_read'}, {'name': 'mark_paid'}, {'name': 'click'})
    patterns = {'repeatable': ['mark_*'], 'guard': ['*_paid', 'click', 'pin']}
    options = ['--name', 's', *(host.configure(mcp_servers={'s': patterns}) if configured else
                                [word for kind, globs in patterns.items() for glob in globs
                                 for word in (f'--{kind}', glob)])]
    guarded = ('guarded', 'it matches a guard pattern')
    expected = {'create_directory': ('repeatable', 'it has idempotentHint'),
                'edit_file': (AFTER_WRITE, 'it has openWorldHint: false'),
                'send_note': ('guarded', 'its name says that it may create, send or pay'),
                'mark_read': ('repeatable', 'it matches a repeatable pattern'),
                'mark_paid': guarded, 'click': guarded, 'pin': guarded}
    found = kinds(host, *options, '--wrap')
    assert {name: found[name] for name in expected} == expected and found['look'] == ('read', 'it has readOnlyHint')
    client = host.connect(*options)
    for name, (kind, _) in expected.items():
        assert [outcome(client.call(name)) for _ in range(2)] == ['created',
                                                                  'created' if kind == 'repeatable' else HELD]


def test_ignored_annotations_make_nothing_repeatable(host):
    offer(host, {'name': 'pin', 'annotations': {'idempotentHint': True, 'openWorldHint': False}})
    options = host.configure(mcp_servers={'s': {'annotations': 'ignore'}})
    assert kinds(host, '--name', 's', *options)['pin'][0] == 'guarded'


@pytest.mark.parametrize('arguments, status, message', [
    (['tools'], 2, "server's command"), (['tools', '--', 'true'], 1, 'exited before'),
    (['tools', '--', '/nonexistent'], 1, 'cannot run /nonexistent'), (['--guard', 'x'], 2, 'need --wrap')])
def test_errors_name_their_cause(host, arguments, status, message):
    ran = host.run('mcp', *arguments)
    assert ran.returncode == status and message in ran.stderr
