"""--profile covers a vendor's other hosts. The user's proxy leads every name to a local server."""
import pytest

PATH = '/ex/jira/c-1/rest/api/3/issue'


@pytest.fixture
def post(shell, plain, user_proxy):
    def post(*options):
        run = shell.open(*options, env={'http_proxy': user_proxy.url,
                                        'https_proxy': user_proxy.url.replace('ann', 'bob')})
        return run.curl('-HIdempotency-Key: k', '--json', '{"fields": {}}',
                        f'http://api.atlassian.com:{plain.port}{PATH}')[0]
    return post


@pytest.mark.parametrize('host, is_marked', [('acme.atlassian.net', True), ('jira.example.test', False)])
def test_another_host_is_forwarded_to_itself(post, plain, host, is_marked):
    """A self-hosted server brings none of the vendor's hosts."""
    assert post('--profile', f'jira={host}') == 201
    request, = plain.seen(PATH)
    assert (request.get('Host'), b'counterfoil' in request.body) == (f'api.atlassian.com:{plain.port}', is_marked)


def test_another_host_does_not_extend_an_allow_list(shell, post, plain):
    options = shell.declare(undeclared='deny')
    assert (post(*options, '--profile', 'jira=acme.atlassian.net'), plain.effects()) == (403, 0)
