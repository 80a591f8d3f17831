"""Slack's Web API, for one channel with one earlier message. It has no idempotency keys.

[1] npm package @slack/web-api: the methods' arguments and responses, and WebClient.js
[2] https://docs.slack.dev/reference/methods: chat.postMessage, conversations.history and conversations.replies
"""
import json
import time

from .base import LONG_TEXT, Api, Reply, cursor_page, parameters_of, route

PARENT = {'id': '1700000000.000100', 'type': 'message', 'text': 'Any news?'}


class Slack(Api):
    RATE_LIMITS = {'429': Reply(429, {'ok': False, 'error': 'ratelimited'}, {'Retry-After': '1'})}  # [1]
    REFUSALS = {'not_in_channel': Reply(200, {'ok': False, 'error': 'not_in_channel'})}  # status 200 [1]
    FILLER = {'text': LONG_TEXT}

    def stamp(self, number):
        return {'id': f'{time.time():.3f}{number % 1000:03}', 'type': 'message'}

    def is_write(self, request):
        return request.path.startswith('/api/chat.')  # the SDK also reads with POST [1]

    @route('POST /api/chat.postMessage')
    def post(self, request):
        arguments = parameters_of(request)
        fields = {name: arguments[name] for name in ('text', 'thread_ts') if name in arguments}
        if 'metadata' in arguments:
            metadata = arguments['metadata']  # an object in a JSON body, and its text in a form [2]
            fields['metadata'] = json.loads(metadata) if isinstance(metadata, str) else metadata
            assert fields['metadata'].keys() == {'event_type', 'event_payload'}  # [1]
        message = present(self.create(arguments.get('thread_ts', 'channel'), **fields))
        return Reply(200, {'ok': True, 'channel': arguments['channel'], 'ts': message['ts'], 'message': message})

    @route('POST /api/chat.update')
    def update(self, request):
        arguments = parameters_of(request)
        self.assign('text', arguments['text'])
        return Reply(200, {'ok': True, **{name: arguments[name] for name in ('channel', 'ts', 'text')}})

    @route('(?:GET|POST) /api/conversations.(history|replies)')
    def read_list(self, request, method):
        """The history is newest first, and has no replies. A thread is oldest first, after its parent. Metadata is
        returned only on request [2]. With `oldest` and no `latest`, the history starts at its oldest page."""
        arguments = parameters_of(request)
        items = self.lists[arguments['ts']] if method == 'replies' else [*self.lists['channel'][::-1], PARENT]
        items = [item for item in items if float(item['id']) > float(arguments.get('oldest', 0))]
        step = -1 if method == 'history' and 'oldest' in arguments and 'latest' not in arguments else 1
        page, cursor = cursor_page(items[::step], arguments.get('cursor'), arguments.get('limit', 100))
        page = page[::step]
        has_metadata = arguments.get('include_all_metadata') in ('true', '1')
        messages = [present(item, has_metadata) for item in ([PARENT, *page] if method == 'replies' else page)]
        return Reply(200, {'ok': True, 'messages': messages, 'has_more': bool(cursor),
                           **({'response_metadata': {'next_cursor': cursor}} if cursor else {})})


def present(item, has_metadata=True):
    hidden = ('id',) if has_metadata else ('id', 'metadata')
    return {'ts': item['id'], **{name: value for name, value in item.items() if name not in hidden}}
