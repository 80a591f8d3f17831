"""The Python library's tasks, on real httpx and requests. test_libraries.py provides NAMED, OTHER and IDS."""
import asyncio
import concurrent.futures
import contextvars
import json
import os
import threading
import unittest
import uuid

import httpx
import requests

from counterfoil import Refused, connect, headers, task

NAMED, OTHER, IDS = os.environ['NAMED'], os.environ['OTHER'], json.loads(os.environ['IDS'])
HOST = NAMED.removeprefix('http://')


def received(response):
    return {name.title(): value for name, value in response.json()['headers'].items() if 'counterfoil' in name}


class Tasks(unittest.TestCase):
    def clients(self):
        for client in httpx.Client(follow_redirects=True), requests.Session():
            self.addCleanup(client.close)
            yield client

    def test_only_a_nested_call_keeps_the_attempt(self):
        with self.assertRaises(KeyError), task('a'):
            first, inherited = headers(), contextvars.copy_context()
            with task('b'):
                self.assertEqual(headers()['Counterfoil-Task'], 'b')
                with task('a'):
                    self.assertEqual(headers(), first)
            self.assertEqual(headers(), first)
            raise KeyError

        def retry():
            with task('a'):
                return headers()
        self.assertEqual(headers(), {})
        self.assertEqual(uuid.UUID(first['Counterfoil-Attempt']).version, 4)
        self.assertNotIn(first, [retry(), inherited.run(retry)])

    def test_only_named_hosts_get_the_headers(self):
        for client in self.clients():
            connect(client, HOST)
            with task('a'):
                for url in NAMED, f'{NAMED}/307?/', f'{NAMED}/308?{OTHER}/307?{NAMED}':
                    self.assertEqual(received(client.post(url)), headers())
                for url in OTHER, f'{NAMED}/307?{OTHER}', f'{NAMED}/302?{OTHER}':
                    self.assertEqual(received(client.post(url)), {})
            self.assertEqual(received(client.post(NAMED)), {})

    def test_each_call_adds_hosts_to_one_client(self):
        for client, untouched in zip(self.clients(), self.clients()):
            with task('a'):
                for host in '127.0.0.1', 'API.example.test', '[::1]:80':
                    self.assertEqual(received(connect(client, host).post(OTHER)), headers())
                self.assertEqual(received(untouched.post(OTHER)), {})

    def test_threads_share_a_client(self):
        def job(name):
            with task(name):
                barrier.wait(60)
                return received(client.post(NAMED))['Counterfoil-Task']
        barrier = threading.Barrier(4)
        for client in self.clients():
            connect(client, HOST)
            with concurrent.futures.ThreadPoolExecutor(4) as pool:
                self.assertEqual(list(pool.map(job, 'abcd')), list('abcd'))

    def test_coroutines_share_a_client(self):
        async def job(client, name):
            with task(name):
                self.assertEqual(await asyncio.to_thread(headers), headers())
                self.assertEqual(received(await client.post(f'{NAMED}/307?{OTHER}')), {})
                return received(await client.post(NAMED))['Counterfoil-Task']

        async def work():
            async with connect(httpx.AsyncClient(follow_redirects=True), HOST) as client:
                return await asyncio.gather(*(job(client, name) for name in 'abcd'))
        self.assertEqual(asyncio.run(work()), list('abcd'))

    def test_ids_are_sent_as_utf8(self):
        for client in self.clients():
            for name in IDS['valid']:
                with task(name):
                    sent = received(connect(client, HOST).post(f'{NAMED}/307?/'))
                self.assertEqual(sent['Counterfoil-Task'].encode('latin-1').decode(), name)

    def test_bad_arguments(self):
        for name in *IDS['invalid'], None, 7:
            with self.assertRaisesRegex(Refused if isinstance(name, str) else TypeError, 'the task ID'), task(name):
                pass
        for host in '', NAMED, '*.example.test', 'a:65536', 'a:0', 'a/v1', 'a\n', None, [HOST]:
            self.assertRaisesRegex(Refused, 'is not a host', connect, requests.Session(), host)
        for client in requests, httpx, requests.Session, httpx.Client, None:
            self.assertRaisesRegex(TypeError, 'use headers', connect, client, HOST)


if __name__ == '__main__':
    unittest.main()
