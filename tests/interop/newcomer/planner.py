"""Creates a milestone for each job, a JSON [URL, title] from its arguments or else its input, and prints the status.

Each job starts afresh: it fetches a token, returns the cookies that it gets, and retries once.
"""
import http.client
import json
import ssl
import sys
from urllib.request import HTTPCookieProcessor, HTTPSHandler, Request, build_opener

CONTEXT = ssl.create_default_context()


def create(url, title):
    client = build_opener(HTTPCookieProcessor, HTTPSHandler(context=CONTEXT))
    token = json.load(client.open(url + '/oauth/token', b'grant_type=client_credentials'))['access_token']
    request = Request(url + '/api/v1/repos/alice/plans/milestones', json.dumps({'title': title}).encode(),
                      {'Authorization': f'Bearer {token}', 'Content-Type': 'application/json'})
    for _ in range(2):
        try:
            with client.open(request) as response:
                assert json.load(response)['title'] == title.strip()
                return response.status
        except (OSError, http.client.HTTPException) as error:
            status = getattr(error, 'code', 0)
    return status


for job in sys.argv[1:] or sys.stdin:
    result = create(*json.loads(job))
    print(result, flush=True)
    if sys.argv[1:] and result != 201:
        sys.exit(1)
