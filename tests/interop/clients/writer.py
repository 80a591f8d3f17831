"""Writes with a Python client. See line_client.py. The argument is a CA file, for clients that choose their roots."""
import asyncio
import functools
import ssl
import sys
import urllib.parse

ROOTS = sys.argv[1]
BODY = b'{"amount":1}'
HEADERS = {'Authorization': 'Bearer test', 'Content-Type': 'application/json'}


def read():
    words = sys.stdin.readline().split()
    return words and (words[0], words[1], float(words[2]))


def with_http_client(url, seconds):
    import http.client
    parts = urllib.parse.urlsplit(url)
    connection = http.client.HTTPSConnection(parts.netloc, timeout=seconds)
    try:
        connection.request('POST', parts.path, BODY, HEADERS)
        return connection.getresponse().read().decode()
    finally:
        connection.close()


def with_urllib3(url, seconds):
    import urllib3
    with urllib3.PoolManager(ca_certs=ROOTS) as pool:
        return pool.request('POST', url, body=BODY, headers=HEADERS, timeout=seconds, retries=False).data.decode()


def with_requests(url, seconds):
    import requests
    return requests.post(url, BODY, headers=HEADERS, timeout=seconds, verify=ROOTS).text


def with_httpx(url, seconds):
    import httpx
    return httpx.post(url, content=BODY, headers=HEADERS, timeout=seconds).text


def with_httpx_without_variables(url, seconds, context=None):
    import httpx
    return httpx.post(url, content=BODY, headers=HEADERS, timeout=seconds, trust_env=False,
                      verify=context or ssl.create_default_context(cafile=ROOTS)).text


async def httpx_post(url, seconds):
    import httpx
    async with httpx.AsyncClient(trust_env=False, verify=ssl.create_default_context(cafile=ROOTS)) as client:
        return (await client.post(url, content=BODY, headers=HEADERS, timeout=seconds)).text


async def aiohttp_post(url, seconds):
    import aiohttp
    async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(seconds)) as session:
        async with session.post(url, data=BODY, headers=HEADERS) as response:
            return await response.text()


def with_httpx_async(url, seconds):
    return asyncio.run(httpx_post(url, seconds))


def with_aiohttp(url, seconds):
    return asyncio.run(aiohttp_post(url, seconds))


def with_aiohttp_on_uvloop(url, seconds):
    import uvloop
    return uvloop.run(aiohttp_post(url, seconds))


def with_httpx_on_uvloop(url, seconds):
    import uvloop
    return uvloop.run(httpx_post(url, seconds))


def with_truststore(url, seconds):
    import truststore
    return with_httpx_without_variables(url, seconds, truststore.SSLContext(ssl.PROTOCOL_TLS_CLIENT))


def with_pyopenssl(url, seconds):
    import urllib3.contrib.pyopenssl as pyopenssl
    pyopenssl.inject_into_urllib3()
    try:
        return with_urllib3(url, seconds)
    finally:
        pyopenssl.extract_from_urllib3()


@functools.lru_cache
def aws_session():
    import boto3
    return boto3.Session('AKIAEXAMPLE', 'secret', region_name='us-east-1')


def with_boto3(url, seconds):
    import botocore.config
    config = botocore.config.Config(read_timeout=seconds, retries={'total_max_attempts': 1})
    client, bodies = aws_session().client('dynamodb', endpoint_url=url, verify=ROOTS, config=config), []
    client.meta.events.register('after-call', lambda http_response, **_: bodies.append(http_response.text))
    client.update_item(TableName='counters', Key={'id': {'S': 'a'}}, UpdateExpression='ADD n :one',
                       ExpressionAttributeValues={':one': {'N': '1'}})
    return bodies[0]


def with_stripe(url, seconds):
    """One call. The SDK retries by itself, when the next line of input arrives."""
    import stripe

    class Paced(stripe.RequestsClient):
        def _sleep_time_seconds(self, *_):
            print('failed: the SDK will retry', flush=True)
            self._timeout = read()[2]
            return 0

    stripe.api_key, stripe.api_base, stripe.ca_bundle_path = 'sk_test_1', url, ROOTS
    stripe.enable_telemetry, stripe.max_network_retries = False, 5
    stripe.default_http_client = Paced(timeout=seconds)
    return stripe.Refund.create(charge='ch_1').last_response.body


for name, url, seconds in iter(read, []):
    try:
        print(globals()['with_' + name](url, seconds), flush=True)
    except Exception as error:
        print('failed:', repr(error).replace('\n', ' '), flush=True)
