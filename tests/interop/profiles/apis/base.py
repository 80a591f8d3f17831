"""What the mocks share. One instance is one account, and `effects` has the ID of each change made to it.

Mocks follow the vendors' documents and SDKs, never our profiles. They cannot show how long a hosted API keeps a key, or
how far its lists lag. "Reported" marks a behaviour that only the API's users describe.
"""
import collections
import dataclasses
import datetime
import itertools
import json
import re
import urllib.parse

LONG_TEXT = 'Somebody else wrote this. ' * 40


@dataclasses.dataclass(frozen=True)
class Reply:
    status: int
    body: object = b''  # a JSON value, or bytes
    headers: dict = dataclasses.field(default_factory=dict)


def route(line):
    """Marks a method as the handler of "METHOD path", a regular expression whose groups become its arguments."""
    def mark(handler):
        handler.route = re.compile(line)
        return handler
    return mark


class Api:
    # Responses to a write that did not execute, by name. Each is a Reply, or a function from the request to one.
    RATE_LIMITS = REFUSALS = {}
    FILLER = {}  # the fields of an item that somebody else wrote

    def __init__(self):
        self.effects, self.lists, self.values = [], collections.defaultdict(list), {}
        self.numbers, self.newest_list = itertools.count(101), None

    def prepare(self, write, account):
        """Sets up what `write` needs, and returns further arguments for the client."""
        return {}

    def is_write(self, request):
        return request.method != 'GET'

    def reject(self, request, form):
        return form(request) if callable(form) else form

    def respond(self, request):
        for name in dir(self):
            pattern = getattr(getattr(type(self), name, None), 'route', None)
            if pattern and (match := pattern.fullmatch(f'{request.method} {request.path}')):
                return getattr(self, name)(request, *match.groups())
        raise LookupError(f'the mock has no route for {request}')

    def stamp(self, number):
        """The fields that the API gives to a new item."""
        return {'id': str(number)}

    def create(self, list_name, /, **fields):
        item = {**self.stamp(next(self.numbers)), **fields}
        self.lists[list_name].append(item)
        self.effects.append(str(item['id']))
        self.newest_list = list_name
        return item

    def assign(self, name, value):
        """An edit is an effect only if it changes the value."""
        if self.values.get(name) != value:
            self.values[name] = value
            self.effects.append(value)
        return value

    def crowd(self, count):
        """Other users add to the list that was written to last."""
        self.lists[self.newest_list] += [{**self.stamp(next(self.numbers)), **self.FILLER} for _ in range(count)]


class KeyedApi(Api):
    """An API with idempotency keys. They belong to the account, whichever of its credentials sends them."""
    KEY_REUSED = None  # the response to a key with other parameters; without one, the first response is returned
    IN_PROGRESS = None  # the response to a key whose first request still runs, where the vendor documents one
    REPLAY_HEADERS = {}

    def __init__(self):
        super().__init__()
        self.by_key, self.is_processing = {}, False

    def once(self, key, request, execute):
        if key is None:
            return execute()
        if key not in self.by_key:
            self.by_key[key] = parameters_of(request), execute()
            return self.by_key[key][1]
        parameters, reply = self.by_key[key]
        if self.is_processing:
            return self.IN_PROGRESS
        if self.KEY_REUSED and parameters != parameters_of(request):
            return self.KEY_REUSED
        return Reply(reply.status, reply.body, {**reply.headers, **self.REPLAY_HEADERS})


def parameters_of(request):
    """From the query string and a JSON or form body."""
    parameters = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(request.target).query))
    if request.body and 'json' in request.get('Content-Type', ''):
        return {**parameters, **json.loads(request.body)}
    return {**parameters, **dict(urllib.parse.parse_qsl(request.body.decode()))}


def numbered_page(request, items, default_size, max_size):
    """One page by `page` and `per_page`, with a Link header if another follows."""
    query = parameters_of(request)
    page, size = int(query.get('page', 1)), min(int(query.get('per_page', default_size)), max_size)
    following = f'http://{request.get("Host")}{request.path}?{urllib.parse.urlencode({**query, "page": page + 1})}'
    headers = {'Link': f'<{following}>; rel="next"'} if page * size < len(items) else {}
    return Reply(200, items[(page - 1) * size:page * size], headers)


def cursor_page(items, cursor, size):
    """The items after `cursor`, and the next cursor or None. A cursor names an item, so insertions do not shift it."""
    start = [f'after-{item["id"]}' for item in items].index(cursor) + 1 if cursor else 0
    page = items[start:start + int(size)]
    return page, f'after-{page[-1]["id"]}' if start + len(page) < len(items) else None


def now(precision='milliseconds'):
    return datetime.datetime.now(datetime.timezone.utc).isoformat(timespec=precision).replace('+00:00', 'Z')


def since(items, field, time):
    parse = datetime.datetime.fromisoformat
    return [item for item in items if not time or parse(item[field]) >= parse(time)]
