"""The real Gitea, with the interface of a mock. An effect is a write that Gitea reports as executed.

A repository is slow to create, so accounts share them and write different texts. Their tokens stand for alice's.
"""
import base64
import json
import threading

from .base import Api, Reply

REPOSITORY = '/repos/alice/shop'
HOP_BY_HOP = ('connection', 'content-length', 'date', 'transfer-encoding')


def create_repositories(server):
    """shop has the branch fix, and pull request 1 from it. New issues go to desk, whose list stays short."""
    server.api('POST', '/user/repos', {'name': 'desk'})
    server.api('POST', '/user/repos', {'name': 'shop', 'auto_init': True, 'default_branch': 'main'})
    content = base64.b64encode(b'Seal\n').decode()
    server.api('POST', f'{REPOSITORY}/contents/seal.txt', {'new_branch': 'fix', 'content': content})
    server.api('POST', f'{REPOSITORY}/pulls', {'title': 'Fix the pump', 'head': 'fix', 'base': 'main'})


class Gitea(Api):
    RATE_LIMITS = {'429': Reply(429, b'Too Many Requests\n', {'Content-Type': 'text/plain'})}  # only a proxy has one
    REFUSALS = {'missing': None}  # Gitea's own, for a repository that does not exist
    writing = threading.Lock()  # concurrent reviews by one user are merged

    def __init__(self, server):
        super().__init__()
        self.server = server

    def prepare(self, write, account):
        arguments = {'name': account}
        with self.writing:
            if write.function in ('comment', 'edit'):
                arguments['number'] = self.server.api('POST', f'{REPOSITORY}/issues', {'title': account})['number']
            if write.function == 'pull':
                self.server.api('POST', f'{REPOSITORY}/branches', {'new_branch_name': account, 'old_ref_name': 'fix'})
        return arguments if write.function == 'edit' else {**arguments, 'text': f'{write.texts[0]} {account}'}

    def reject(self, request, form):
        return form or self.forward(request, request.target.replace('/alice/', '/nobody/'))

    def respond(self, request):
        if not self.is_write(request):
            return self.forward(request, request.target)
        with self.writing:
            reply = self.forward(request, request.target)
        if reply.status < 300 and request.method == 'PATCH':
            self.assign('title', json.loads(reply.body)['title'])
        elif reply.status < 300:
            self.effects.append(str(json.loads(reply.body)['id']))
        return reply

    def forward(self, request, target):
        headers = {**end_to_end(request.headers), 'Authorization': f'token {self.server.token}'}
        response = self.server.request(request.method, target, list(headers.items()), request.body or None)
        return Reply(response.status, response.body, end_to_end(response.headers))


def end_to_end(headers):
    return {name.title(): value for name, value in headers if name.lower() not in HOP_BY_HOP}
