"""The console counts what it lists, says each fact once, and keeps the words of a key whole."""
import pytest

from harness.gate import Gate, config
from harness.mcp_http import Site
from harness.upstream import answer

PATH = '/api/v1/repos/development/workshop/issues'
CONTENT = {'unique': {'per': 'content'}}
ACTIONS = {
    'issue': {'route': 'POST /api/v1/repos/{owner}/{repo}/issues', 'unique': {'by': ['title']}},
    'refund': {'route': 'POST /refund', 'unique': {'by': ['order']}, 'finish': '10m',
               'probe': {'get': '/refunds?order={order}', 'found': {'status': 200}, 'absent': {'status': 404}}},
}
# Each word of a key that the browser has spread over two lines.
BROKEN_WORDS = '''
    const broken = [];
    for (const key of document.querySelectorAll('.key')) {
        const walker = document.createTreeWalker(key, NodeFilter.SHOW_TEXT), range = new Range();
        for (let node; node = walker.nextNode();) {
            for (const word of node.data.matchAll(/\\w+/g)) {
                range.setStart(node, word.index);
                range.setEnd(node, word.index + word[0].length);
                if (new Set([...range.getClientRects()].map((box) => box.top)).size > 1)
                    broken.push(word[0]);
            }
        }
    }
    return broken;'''


class TestHttp:
    @pytest.fixture
    def gate(self, upstream, tmp_path):
        running = Gate(tmp_path / 'gate', None, config(upstream, version=2, actions=ACTIONS,
                                                       accounts={'from': 'credential'})).start()
        yield running
        running.stop()

    def test_a_write_that_is_being_finished_is_counted_apart(self, page, gate, upstream):
        for path in PATH, '/refund':
            upstream.plan(path, answer(502, works=False))
        upstream.always('/refunds', answer(404, works=False))
        gate.post(PATH, json={'title': 'Internationalisation_of_the_shop'}, account='Bearer ci')
        gate.post('/refund', json={'order': 'ORDER-7'}, account='Bearer ci')
        page.use_link()
        page.open('unknown')
        page.wait_text('1 needs you, 1 is being finished')
        assert 'ORDER-7' in page.text_of('[aria-label="Being finished"]') and len(page.all('article')) == 1
        page.wait(lambda: page.text_of('#count-unknown').startswith('1'), 'the badge')
        page.press('Resolve 1 operation…')
        page.wait_text('1 operation will be resolved')
        page.open('overview')
        page.wait_text('1\nunknown\n1\nbeing finished')
        for width in 1280, 390:
            page.look(width, 1200)
            for name in 'operations', 'unknown':
                page.open(name)
                page.wait_text('ORDER-7')
                page.shot(f'finishing-{name}-{width}')
                assert not page.driver.execute_script(BROKEN_WORDS) and not page.is_wider_than_screen()

    def test_a_mask_is_explained_only_where_it_is_shown(self, page, gate, upstream):
        upstream.always(PATH, answer(502, works=False))
        gate.post(PATH, json={'title': 'Plain'}, account='Bearer ci')
        page.use_link()
        page.open('unknown')
        page.wait_text('What was sent')
        assert '••••' not in page.text
        page.click(lambda: next(e for e in page.all('summary') if e.text == 'Headers'), 'the headers')
        page.wait_text('•••• hides a possible credential.')
        gate.post(PATH, json={'title': 'Masked', 'password': 'hunter2'}, account='Bearer ci')
        page.wait(lambda: page.text.count('hides a possible credential') == 2, 'the hint below the body')


class TestTools:
    @pytest.fixture
    def site(self, tmp_path):
        site = Site(tmp_path)
        yield site.start(version=2, undeclared='record', tokens={'max_wait': '0s'},
                         mcp_servers={'remote': {'upstream': 'crm'}, 'chat': {}}, actions={
            'remote.write': {'tool': 'remote/write', 'approval': {'when': 'always'}, **CONTENT},
            'chat.job': {'tool': 'chat/job', **CONTENT}})
        site.stop()

    @pytest.fixture
    def gate(self, site):
        return site.gate

    def test_an_approval_shows_its_action_and_arguments_once(self, page, site):
        client = site.client('remote', key=site.gate.key('shop', 'bot')['key'])
        client.call('write', branch='release-two', method='squash')
        page.use_link()
        page.open('approvals')
        page.button('Approve…')
        for width in 1280, 390:
            page.look(width, 1000)
            page.shot(f'approval-once-{width}')
            shown = page.text_of('article')
            assert (shown.count('write'), shown.count('release-two')) == (1, 1), shown

    def test_a_tools_error_is_called_that(self, page, site):
        client = site.connect('--name', 'chat', '--data', site.data)
        client.call('job', channel='general', reply={'result': {'isError': True, 'content': []}})
        page.use_link()
        page.open('unknown')
        page.wait_text('the tool returned an error, but may have made the write first')
        page.shot('unknown-tool-error')
        assert 'definitive' not in page.text and page.text.count('general') == 1
        page.open('operations/' + site.operations()[0]['id'])
        page.wait_text('Last upstream status\ntool error')
        page.shot('operation-tool-error')
