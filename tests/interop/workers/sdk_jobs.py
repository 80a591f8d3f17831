"""Runs jobs with the SDK lines of docs/guide/workers.md, and prints their results. Usage: sdk_jobs.py HOST JOB..."""
import asyncio
import sys

import github
import requests
import stripe

import counterfoil


class TaskToken(github.Auth.Token):
    def authentication(self, headers):
        super().authentication(headers)
        headers.update(counterfoil.headers())


async def main(host, *jobs):
    url, stripe.enable_telemetry = f'http://{host}', False
    session = counterfoil.connect(requests.Session(), host)
    client = stripe.StripeClient('sk_test_1', http_client=stripe.RequestsClient(session=session),
                                 base_addresses={'api': url})
    unconnected = stripe.StripeClient('sk_test_1', base_addresses={'api': url})
    hub = github.Github(auth=TaskToken('ghp_1'), base_url=url, seconds_between_requests=0, seconds_between_writes=0)
    for job in jobs:
        with counterfoil.task(job):
            first = client.refunds.create({'charge': 'ch_1'})
            second = await unconnected.refunds.create_async({'charge': 'ch_2'}, {'headers': counterfoil.headers()})
            print(first.id, second.id, hub.get_repo('acme/web', lazy=True).create_issue('Refunded').id)


asyncio.run(main(*sys.argv[1:]))
