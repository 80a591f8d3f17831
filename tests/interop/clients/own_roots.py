"""Usage: own_roots.py CA URL OTHER_URL. Prints which certificates the clients accept. CA signed only that of URL."""
import sys

import boto3
import botocore.config
import requests
from pip._internal.commands import create_command


def with_requests(verify, url):
    session = requests.Session()
    session.verify = verify
    session.get(url)


def with_pip(url):
    command = create_command('download')
    command._build_session(command.parse_args(['--retries', '0', '--no-cache-dir'])[0]).get(url)


def with_boto3(url):
    boto3.client('sts', 'us-east-1', endpoint_url=url, aws_access_key_id='a', aws_secret_access_key='b',
                 config=botocore.config.Config(retries={'max_attempts': 0})).get_caller_identity()


def outcome(client, *arguments):
    try:
        client(*arguments)
    except Exception as error:
        if 'CERTIFICATE_VERIFY_FAILED' in str(error):
            return 'rejected'
    return 'trusted'


ca, url, other = sys.argv[1:]
print(outcome(with_requests, ca, url), outcome(with_requests, False, url), outcome(with_pip, url),
      outcome(with_boto3, url), outcome(with_requests, ca, other), outcome(with_boto3, other))
