"""The issues and comments of a Gitea repository, on a mock upstream."""
import datetime
import json
import time
import uuid
from collections.abc import Callable
from typing import Any

from harness.upstream import Exchange, Upstream, answer, behaviour

Fault = Callable[[Exchange], object]
JSON = [('Content-Type', 'application/json')]


class Forge:
    """A list that a POST appends to. Each of `faults` answers one POST, and its `works` says whether that appends."""

    def __init__(self, upstream: Upstream, collection: str = 'issues') -> None:
        self.host = upstream.url.removeprefix('http://')
        self.path = f'/api/v1/repos/o/r{uuid.uuid4().hex[:8]}/{collection}'
        self.url = upstream.url + self.path
        self.items: list[dict[str, Any]] = []
        self.faults: list[Fault] = []
        self.list_status, self.posts = 200, 0
        self.now: Callable[[], float] = time.time
        upstream.always(self.path, behaviour(lambda exchange: self.serve(exchange)))

    def add(self, value: dict[str, Any], age: float = 0) -> None:
        at = datetime.datetime.fromtimestamp(self.now() - age, datetime.timezone.utc).isoformat(timespec='seconds')
        number = len(self.items) + 1
        self.items.append({'id': number, 'html_url': f'https://forge.test/{number}', 'created_at': at,
                           'updated_at': at, **value})

    def serve(self, exchange: Exchange) -> object:
        if exchange.request.method != 'POST':
            return answer(self.list_status, JSON, json.dumps(self.items).encode())(exchange)
        self.posts += 1
        fault = self.faults.pop(0) if self.faults else None
        if not fault or getattr(fault, 'works', True):
            self.add(exchange.request.json())
        return (fault or answer(201, JSON, json.dumps(self.items[-1]).encode()))(exchange)
