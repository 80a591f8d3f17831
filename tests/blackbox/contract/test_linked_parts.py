"""Parts that only a generated label links are compared by position and content, and no other name is ignored."""
import json
import uuid
from collections.abc import Callable
from typing import Any

import pytest

from harness.gate import Gate
from harness.multipart import Body, field, file, identified, multipart, video
from harness.upstream import Upstream, drop

CONTENT = {'per': 'content', 'for': '10m'}
ACTIONS: dict[str, dict[str, Any]] = {
    'content': {'unique': CONTENT},
    'header': {'unique': {'by': ['header:X-Ref']}},
    'keyed': {'other_bodies': True},
    'chat': {'unique': {'by': ['chat_id']}, 'may_differ': ['caption']},
    'link': {'unique': {'by': ['video']}},
    'lenient': {'unique': CONTENT, 'may_differ': ['video']},
    'named': {'unique': CONTENT, 'may_differ': ['scan']},
}
Send = Callable[..., list[str]]


@pytest.fixture(scope='module')
def config_of_file(upstream: Upstream) -> str:
    actions = {name: {'route': f'POST /{name}/{{case}}', **action} for name, action in ACTIONS.items()}
    return json.dumps({'version': 2, 'upstreams': {'default': {'url': upstream.url}}, 'actions': actions})


@pytest.fixture(scope='module')
def key(gates_of_file: Callable[[], Gate]) -> str:
    return gates_of_file().key('shop', 'bot')['key']


@pytest.fixture
def send(gate: Gate, key: str, upstream: Upstream) -> Send:
    """What becomes of each body: it is sent unchanged, is replayed, or gets a problem."""
    def send(action: str, *bodies: Body, is_lost: bool = False) -> list[str]:
        path, results = f'/{action}/{uuid.uuid4().int % 10 ** 12}', []
        headers = {'Counterfoil-Key': key, 'X-Ref': '1', **({'Idempotency-Key': path} if action == 'keyed' else {})}
        if is_lost:
            upstream.plan(path, drop())
        for media_type, body in bodies:
            before = len(upstream.seen(path))
            response = gate.post(path, headers={**headers, 'Content-Type': media_type}, body=body)
            sent = [seen.body for seen in upstream.seen(path)[before:]]
            assert sent in ([], [body])
            results.append('sent' if sent else 'replayed' if response.status == 201 else response.slug)
        return results
    return send


def album(links: str, **files: str) -> Body:
    media = json.dumps([{'type': 'photo', 'media': f'attach://{label}'} for label in links])
    return multipart(field('media', media), *(file(name, content) for name, content in files.items()))


def soap(label: str, content: str = 'scan') -> Body:
    return multipart(identified(f'root.{label}@host', f'<xop:Include href="cid:{label}%40host"/>'),
                     identified(f'{label}@host', content), subtype=f'related; start="<root.{label}@host>"')


def mail(label: str) -> Body:
    headers, content = file('inline')
    return multipart(field('html', f"Hello <img src='cid:{label}'>"), (f'Content-ID: <{label}>\r\n{headers}', content))


def named(template: str, *names: str) -> list[Body]:
    return [multipart(field('kind', template.replace('NAME', name)), file(name)) for name in names or ('front', 'back')]


def called(template: str, *labels: str) -> list[Body]:
    return [video(label, file_name=template.replace('NAME', label)) for label in labels or ('aaa', 'bbb')]


def inline(link: str, name: str, content: str = 'logo') -> Body:
    """As mailgun.js sends an image."""
    return multipart(field('html', f'<img src="{link}">'), file('inline', content, f'"{name}"'), file('inline'))


def text_parts(link: str) -> Body:
    parts = [(f'{field(name, "")[0]}\r\nContent-ID: <id-{name}>', name) for name in 'ab']
    return multipart(field('use', f'cid:id-{link}'), *parts)


SAME = {
    'field': [video('aaa'), video('bbb')],
    'unquoted file name': [video(label, file_name='Отчёт 1.pdf') for label in ('aaa', 'bbb')],
    'JSON': [album('pq', p='1', q='2'), album('yx', y='1', x='2')],
    'escaped JSON': named('{"media": "attach:\\/\\/NAME"}', 'k1', 'k2'),
    'another scheme': named('part://NAME', 'k1', 'k2'),
    'Content-ID': [soap('aaa'), soap('bbb')],
    'Content-ID in a form': [mail('aaa'), mail('bbb')],
    'label in its file name': called('"NAME.dat"'),
    'label in an unquoted file name': called('my NAME.dat'),
    'label in both file names': called("x-NAME.dat; filename*=utf-8''x-NAME.dat"),
    'label that a word happens to contain': called('"clip1.mp4"', '1', '2'),
    'file name as cid': [inline(f'cid:{name}', name) for name in ('k1.png', 'k2.png')],
    'no links': [multipart(field('a', '1'), file('f')) for _ in range(2)],
}
DIFFERENT = {
    'bytes': [video('aaa'), video('bbb', 'other')],
    'bytes with an unquoted name': [video('aaa', text, file_name='a b') for text in ('one', 'two')],
    'bytes by Content-ID': [soap('aaa'), soap('bbb', 'other')],
    'file name': [video('aaa'), video('bbb', file_name='"b.mp4"')],
    'unquoted file name': [video('aaa', file_name=name) for name in ('a b', 'a c')],
    'rest of a file name': [*called('"NAME.jpg"', 'aaa'), *called('"NAME.png"', 'bbb')],
    'word that contains the label': called('"clipNAME.mp4"', '1', '2'),
    'label of another part': [multipart(field('video', f'attach://{name}'), file(name), file('f', 'x', f'"{name}.dat"'))
                              for name in ('aaa', 'bbb')],
    'file name like a position': [*called('"NAME.dat"', 'aaa'), *called('"linked-part-1.dat"', 'bbb')],
    'bytes by file name': [inline('cid:k1.png', 'k1.png'), inline('cid:k2.png', 'k2.png', 'other')],
    'file name in another scheme': [inline(f'attachment://{name}', name) for name in ('front', 'back')],
    'another field': [video('aaa', 'clip', field('caption', 'aaa')), video('bbb', 'clip', field('caption', 'bbb'))],
    'swapped links': [album('ab', a='1', b='2'), album('ba', a='1', b='2')],
    'link to another file': [album('a', a='1', b='1'), album('b', a='1', b='1')],
    'value equals a name': named('NAME'),
    'value contains a name': named('the NAME side'),
    'value ends with a name': named('side:NAME'),
    'JSON has a name': named('{"side": "NAME", "tag": "side:NAME"}'),
    'link in prose': named('see attach://NAME or "attach://NAME"'),
    'link in a JSON text': named('{"caption": "see \\"attach://NAME\\""}'),
    'longer link': named('attach://NAME/1'),
    'host': named('https://NAME'),
    'dotted name': named('s3://NAME', 'a.example', 'b.example'),
    'text field': [multipart(field('use', f'field://{name}'), field(name, '1')) for name in 'ab'],
    'text field by Content-ID': [text_parts('a'), text_parts('b')],
    'link inside a file': [multipart(file('list', f'attach://{name}'), file(name)) for name in 'ab'],
    'link without a part': [multipart(field('video', f'attach://{name}'), file('f')) for name in 'ab'],
    'name of two files': [multipart(field('video', f'attach://{name}'), file(name), file(name)) for name in 'ab'],
    'unlinked Content-ID': [multipart(identified(name, 'GET /'), subtype='mixed') for name in 'ab'],
    'text like a position': [video('aaa', 'clip', field('cover', f'attach://{name}'))
                             for name in ('aaa', 'linked-part-1')],
}


@pytest.mark.every_case
@pytest.mark.parametrize('name', SAME)
def test_retry_with_new_labels_is_replayed(send: Send, name: str) -> None:
    for action in 'content', 'header', 'keyed':
        assert send(action, *SAME[name]) == ['sent', 'replayed'], action


@pytest.mark.every_case
@pytest.mark.parametrize('name', DIFFERENT)
def test_different_writes_stay_different(send: Send, name: str) -> None:
    for action, second in ('content', 'sent'), ('header', 'request-differs'), ('keyed', 'key-reused'):
        assert send(action, *DIFFERENT[name]) == ['sent', second], action


@pytest.mark.parametrize('action', ['content', 'chat', 'keyed'])
def test_retry_of_a_lost_upload_is_held(send: Send, action: str) -> None:
    assert send(action, video('aaa'), video('bbb'), is_lost=True) == ['sent', 'outcome-unknown']


@pytest.mark.parametrize('file_name', ['a.mp4', 'my clip.mp4'])
def test_field_of_the_key_and_one_that_may_differ(send: Send, file_name: str) -> None:
    bodies = [video('aaa', 'clip', field('caption', 'Look'), file_name=file_name), video('bbb', file_name=file_name),
              video('ccc', 'other', file_name=file_name)]
    assert send('chat', *bodies) == ['sent', 'replayed', 'request-differs']


def test_link_that_may_differ_does_not_cover_its_file(send: Send) -> None:
    assert send('lenient', video('aaa'), video('bbb'), video('ccc', 'other')) == ['sent', 'replayed', 'sent']


def test_label_that_the_action_names_keeps_its_meaning(send: Send) -> None:
    assert send('link', video('invoice-7'), video('invoice-8'), video('invoice-7')) == ['sent', 'sent', 'replayed']
    assert send('named', video('scan'), video('scan', 'other')) == ['sent', 'replayed']
