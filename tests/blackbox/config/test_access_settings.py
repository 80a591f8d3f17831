"""What `config check` says about accounts, credential files and optional approval fields."""
import pytest

from harness.gate import command

OTHER = ', other: {url: "http://b.test", credential: b}'
MAIL = 'mcp_servers: {mail: {command: [mail], env: {KEY: {secret: mail}}}}'


def refund(field, when=''):
    return (f'actions: {{refund: {{route: POST /refunds, fields: {{amount: {{type: integer, {field}}}}}, '
            f'approval: {{when: [{{field: amount, over: 100}}, {when}]}}}}}}')


def text(version, own='', others='', rest='', url='http://a.test'):
    return (f'version: {version}\naccounts: {{from: key}}\nundeclared: deny\nclient_mode: native\n'
            f'upstreams: {{default: {{url: "{url}", {own}}}{others}}}\n{rest}\n')


def run(tmp_path, verb, content):
    (tmp_path / 'gate.yaml').write_text(content)
    return command('config', verb, tmp_path / 'gate.yaml')


def test_errors(tmp_path):
    # Shows that each mistake is refused with its cause.
    for content, message in [
            (text(2, 'credential: a'), 'needs `accounts`'),
            (text(2, 'credential: {file: a}'), 'needs `accounts`'),
            (text(2, 'client_certificate: a.pem'), 'needs `accounts`'),
            (text(2, rest=MAIL), 'server mail has a stored credential'),
            (text(2, 'accounts: payroll'), 'neither a list nor `all`'),
            (text(2, 'accounts: null'), 'has no value'),
            (text(2, 'accounts: {a: b}'), 'is a mapping'),
            (text(2, 'accounts: [all]'), 'without brackets'),
            (text(2, 'accounts: ["payroll:*"]'), 'exact names'),
            (text(2, rest='mcp_servers: {a: {upstream: default, accounts: [a]}}'), 'move `accounts`'),
            (text(2, 'credential: {secret: a, file: a}'), 'both secret and file')]:
        done = run(tmp_path, 'check', content)
        assert done.returncode != 0 and message in done.stderr, content


def test_warnings(tmp_path):
    # Shows that a risky file still loads, and that each remedy ends its warning.
    for content, message in [
            (text(2, 'credential: a, accounts: all'), ''),
            (text(2, 'credential: a, accounts: [a]', OTHER.replace('}', ', accounts: all}')), ''),
            (text(2, 'accounts: [a]', ', twin: {url: "http://a.test"}'), 'through twin'),
            (text(2, 'accounts: [a]').replace('from: key', 'from: credential'), 'digest'),
            (text(2, 'credential: {file: /nonexistent}, accounts: all'), 'is missing'),
            (text(2, rest=refund('')), '')]:
        done = run(tmp_path, 'check', content)
        assert done.returncode == 0 and (message in done.stderr if message else not done.stderr), content


@pytest.mark.every_case
@pytest.mark.parametrize('version, field, statuses', [
    (2, '', [201, 202, 202, 202]), (2, 'default: 0', [201, 202, 201, 202])])
def test_approval_of_a_missing_field(start_gate, upstream, version, field, statuses):
    # Shows that version 2 asks about an absent or null field, unless a default stands in for it.
    gate = start_gate(config=text(version, rest=refund('nullable: true, ' + field), url=upstream.url))
    key, before = 'Bearer ' + gate.key('shop', 'bot')['key'], upstream.mark()
    assert [gate.post('/refunds', f'k{number}', account=key, json=body).status
            for number, body in enumerate([{'amount': 5}, {'amount': 500}, {}, {'amount': None}])] == statuses
    assert len(upstream.seen('/refunds', before)) == statuses.count(201)
