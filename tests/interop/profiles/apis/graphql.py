"""Enough of GraphQL for a mock to answer any client's selection: arguments, aliases and fragments, without a schema.

An object is a dict. A field with arguments is a function that takes them as keywords.
"""
import json
import re

TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|\.\.\.|[\w$-]+|[^\s,]')


class FieldError(Exception):
    """Raised by a field. Its argument is the entry for `errors`."""


def execute(root, request):
    document = Document(request['query'], request.get('variables') or {})
    return document.select(root, document.operation)


def first_field(request):
    return Document(request['query'], request.get('variables') or {}).operation[0]['name']


def is_mutation(request):
    return request['query'].lstrip().startswith('mutation')


class Document:
    def __init__(self, text, variables):
        self.tokens, self.variables, self.fragments = TOKEN.findall(text)[::-1], variables, {}
        while self.tokens:
            head = []
            while self.tokens[-1] != '{':
                head.append(self.tokens.pop())
            if head[:1] == ['fragment']:
                self.fragments[head[1]] = {'on': head[3], 'selections': self.selections()}
            else:
                self.operation = self.selections()

    def select(self, value, selections):
        if isinstance(value, list):
            return [self.select(item, selections) for item in value]
        if value is None or not selections:
            return value
        result = {}
        for each in selections:
            each = self.fragments[each['spread']] if 'spread' in each else each
            if 'name' in each:
                field = value.get(each['name'])
                field = field(**each['arguments']) if callable(field) else field
                result[each['alias']] = self.select(field, each['selections'])
            elif value.get('__typename', each['on']) == each['on']:
                result.update(self.select(value, each['selections']))
        return result

    def take(self, token):
        return self.tokens[-1:] == [token] and self.tokens.pop()

    def selections(self):
        found = []
        if self.take('{'):
            while not self.take('}'):
                found.append(self.fragment() if self.take('...') else self.field())
        return found

    def fragment(self):
        if self.take('on'):
            return {'on': self.tokens.pop(), 'selections': self.selections()}
        return {'spread': self.tokens.pop()}

    def field(self):
        alias = self.tokens.pop()
        name = self.tokens.pop() if self.take(':') else alias
        arguments = self.members(')') if self.take('(') else {}
        return {'alias': alias, 'name': name, 'arguments': arguments, 'selections': self.selections()}

    def members(self, end):
        members = {}
        while not self.take(end):
            name, _ = self.tokens.pop(), self.tokens.pop()
            members[name] = self.value()
        return {name: value for name, value in members.items() if value is not None}

    def value(self):
        token = self.tokens.pop()
        if token == '{':
            return self.members('}')
        if token == '[':
            return [self.value() for _ in iter(lambda: self.take(']'), ']')]
        if token.startswith('$'):
            return self.variables.get(token[1:])
        return json.loads(token) if re.fullmatch(r'".*|-?\d+|true|false|null', token) else token
