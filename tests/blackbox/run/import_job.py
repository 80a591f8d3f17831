"""Posts rows, and prints the ID of each. Usage: import_job.py URL ROWS [TRAIT...]

Traits: `threads` uses six, `uneven` lets them overtake each other, and `missing` skips the rows that exist.
It carries on after a 429, and then exits with 1.
"""
import concurrent.futures
import http.client
import json
import os
import random
import sys
import urllib.parse
from base64 import b64encode

URL, ROWS, *TRAITS = sys.argv[1:]
PROXY = urllib.parse.urlsplit(os.environ['HTTP_PROXY'])
HEADERS = {'Authorization': f'Bearer {os.environ["API_TOKEN"]}', 'Content-Type': 'application/json',
           'Proxy-Authorization': 'Basic ' + b64encode(f'{PROXY.username}:{PROXY.password}'.encode()).decode()}


def call(method, body=None):
    connection = http.client.HTTPConnection(PROXY.hostname, PROXY.port)
    connection.request(method, URL + '/rows', body, HEADERS)
    response = connection.getresponse()
    assert response.status in (200, 201, 429), response.read()
    return json.load(response)


def post(row):
    return call('POST', json.dumps({'row': row})).get('id')


ids = call('GET') if 'missing' in TRAITS else {}
rows = [f'row-{number}' for number in range(int(ROWS)) if f'row-{number}' not in ids]
if 'uneven' in TRAITS:
    random.Random(len(call('GET'))).shuffle(rows)
with concurrent.futures.ThreadPoolExecutor(6) as pool:
    ids.update(zip(rows, (pool.map if 'threads' in TRAITS else map)(post, rows)))
print(json.dumps(ids, sort_keys=True))
sys.exit(None in ids.values())
