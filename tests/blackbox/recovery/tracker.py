"""An issue tracker without idempotency keys, whose list can be read in each style of paging."""
import datetime
import email.utils
import itertools
import json
import threading
import time
import urllib.parse

from harness.rules import MEDIA
from harness.upstream import behaviour

APPEND = {'at': '/body', 'append': '\n\n<!-- counterfoil:{marker} -->', 'create': True}


def stamp(seconds):
    return datetime.datetime.fromtimestamp(int(seconds), datetime.timezone.utc).isoformat()


class Tracker:
    """`items` is newest first. `after_write` and `after_page` stand for other writers."""

    def __init__(self, upstream, name, number):
        self.upstream, self.path = upstream, f'/{name}/{number}'
        self.items, self.ids, self.lock = [], itertools.count(1), threading.RLock()
        self.style, self.cap, self.skew, self.link_base, self.extra = name, 10, 0, upstream.url, {}
        self.faults, self.reads, self.writes, self.credential = [], [], 0, None
        self.stored = lambda fields: fields
        self.after_write = lambda item: None
        self.after_page = lambda: None
        upstream.always(self.path, behaviour(lambda exchange: self._write(exchange)))
        upstream.always(f'/list/{number}', behaviour(lambda exchange: self._list(exchange), works=False))

    def add(self, count=1, age=0, **fields):
        with self.lock:
            for _ in range(count):
                now = stamp(time.time() + self.skew - age)
                self.items.insert(0, {'id': next(self.ids), 'title': 'Belt slips', 'body': 'Heard at noon.',
                                      'created_at': now, 'updated_at': now, **fields})
            return self.items[0]

    def _reply(self, exchange, status, value, headers=()):
        body = json.dumps(value).encode()
        lines = [('Date', email.utils.formatdate(time.time() + self.skew, usegmt=True)), *MEDIA, *headers,
                 ('Content-Length', len(body))]
        head = ''.join(f'{name}: {text}\r\n' for name, text in lines)
        exchange.send(f'HTTP/1.1 {status} OK\r\n{head}\r\n'.encode() + body)

    def _write(self, exchange):
        with self.lock:
            fault, item = self.faults.pop(0) if self.faults else None, None
            if fault != 'request':
                item = self.add(**self.stored(exchange.request.json()))
                self.writes += 1
            self.after_write(item)
        if fault:
            exchange.close()
        else:
            self._reply(exchange, 201, item)

    def _list(self, exchange):
        request = exchange.request
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(request.target).query))
        if request.method == 'POST':
            query.update(request.json().get('variables', request.json()))
        if self.credential not in (None, request.get('Authorization')):
            return self._reply(exchange, 401, {})
        with self.lock:
            self.reads.append(query)
            since = datetime.datetime.fromisoformat(query.get('since', '1970-01-01T00:00:00Z')).timestamp()
            items = [item for item in self.items if item['updated_at'] >= stamp(since)]
            size = min(int(query.get('limit', self.cap)), self.cap)
            start = int(query.get('offset', 0)) + (int(query.get('page', 1)) - 1) * size
            if 'after' in query:
                start = sum(item['id'] >= int(query['after']) for item in items)
            page, has_more = items[start:start + size], start + size < len(items)
            value, headers = {'items': page, **self.extra}, []
            if self.style in ('link', 'keyset_link') and has_more:
                step = f'after={page[-1]["id"]}' if self.style != 'link' else f'offset={start + size}'
                headers = [('Link', f'</first>; rel="first", <{self.link_base}{request.path}?{step}>; rel="next"')]
            if self.style in ('cursor', 'post', 'graphql'):
                value.update(has_more=has_more, next_cursor=str(page[-1]['id']) if page else None)
            value = json.loads(json.dumps({'data': value} if self.style == 'graphql' else value))
            self.after_page()
        self._reply(exchange, 200, value, headers)
