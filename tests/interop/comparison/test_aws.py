"""The aws CLI against moto. The CLI retries by itself, and signs each attempt again."""
import json

import pytest

from comparison.trial import Backend, Scenario, cases, compare
from declared import PER_CONTENT

KEY = {'id': {'S': 'visits'}}
INCREMENT = ('aws dynamodb update-item --table-name $NAME --key file://key.json --update-expression "ADD n :one" '
             """--expression-attribute-values '{":one": {"N": "1"}}'""")
GET_ITEM = 'aws dynamodb get-item --table-name $NAME --key file://key.json --query Item.n.N --output text'
SEND = 'aws sqs send-message --queue-url $AWS_ENDPOINT_URL/123456789012/$NAME --message-body hello'
RECEIVE = 'aws sqs receive-message --queue-url $AWS_ENDPOINT_URL/123456789012/$NAME --visibility-timeout 3600'

SCENARIOS = {
    's3-cp': Scenario('retry aws s3 cp new s3://$NAME/file', {'file': 'new content'}, 'PUT '),
    'update-item': Scenario(f'retry {INCREMENT}', {'counter': 1}, 'POST .*UpdateItem', is_idempotent=False),
    'get-item': Scenario(f'retry {GET_ITEM} >item; once grep -qx 0 item', {}, 'POST .*GetItem'),
    'send-message': Scenario(f'retry {SEND}', {'messages': 1}, 'POST .*SendMessage', is_idempotent=False),
    # The query protocol names its action in a form.
    'get-caller-identity': Scenario('retry aws sts get-caller-identity >who; once grep -q 123456789012 who', {},
                                    'POST '),
    'repeats': Scenario(f"""
        for count in 1 2; do
            once {INCREMENT}
            once {GET_ITEM} >item; once grep -qx $count item
        done
        """, {'counter': 2}),
    'polls': Scenario(f"""
        once {RECEIVE}; once {SEND}; once {SEND}; once {RECEIVE}; once {RECEIVE}
        """, {'received': 2}),
}


class Moto(Backend):
    actions = {name: {'route': 'POST /', 'operation': name, **PER_CONTENT} for name in ('UpdateItem', 'SendMessage')}

    def start(self):
        self.launch('moto_server', '--host', '127.0.0.1', '--port', str(self.port), AWS_EC2_METADATA_DISABLED='true')

    def prepare(self, name, home, url):
        self.s3('PUT', f'/{name}', b'')
        self.s3('PUT', f'/{name}/file', b'old')
        self.dynamodb('CreateTable', TableName=name, BillingMode='PAY_PER_REQUEST',
                      KeySchema=[{'AttributeName': 'id', 'KeyType': 'HASH'}],
                      AttributeDefinitions=[{'AttributeName': 'id', 'AttributeType': 'S'}])
        self.dynamodb('PutItem', TableName=name, Item={**KEY, 'n': {'N': '0'}})
        self.sqs('CreateQueue', QueueName=name)
        (home / 'new').write_text('new content')
        (home / 'key.json').write_text(json.dumps(KEY))
        return {'AWS_ENDPOINT_URL': url, 'AWS_REGION': 'us-east-1', 'AWS_ACCESS_KEY_ID': 'FAKEACCESSKEYID',
                'AWS_SECRET_ACCESS_KEY': 'fake-secret', 'AWS_EC2_METADATA_DISABLED': 'true', 'AWS_PAGER': '',
                'AWS_CLI_SESSION_ID_DISABLED': 'true'}

    def state(self, name):
        queue = self.sqs('GetQueueAttributes', QueueUrl=f'http://127.0.0.1/123456789012/{name}',
                         AttributeNames=['All'])['Attributes']
        return {'file': self.s3('GET', f'/{name}/file'),
                'counter': int(self.dynamodb('GetItem', TableName=name, Key=KEY)['Item']['n']['N']),
                'messages': int(queue['ApproximateNumberOfMessages']),
                'received': int(queue['ApproximateNumberOfMessagesNotVisible'])}

    def s3(self, method, target, body=None):
        response = self.request(method, target, list(scope('s3').items()), body)
        assert response.status == 200, response.body
        return response.body.decode()

    def dynamodb(self, action, **body):
        return self.call('POST', '/', {**scope('dynamodb'), 'X-Amz-Target': f'DynamoDB_20120810.{action}'}, body)

    def sqs(self, action, **body):
        return self.call('POST', '/', {**scope('sqs'), 'X-Amz-Target': f'AmazonSQS.{action}'}, body)


def scope(service):
    """moto takes the service from the signature's scope, and verifies nothing."""
    return {'Content-Type': 'application/x-amz-json-1.0',
            'Authorization': f'AWS4-HMAC-SHA256 Credential=FAKEACCESSKEYID/20260101/us-east-1/{service}/aws4_request, '
                             'SignedHeaders=host, Signature=0'}


@pytest.fixture(scope='module')
def moto():
    with Moto() as server:
        yield server


@cases(SCENARIOS)
def test_never_worse(moto, scenario, fault, certs, tmp_path, record_property):
    compare(moto, scenario, fault, certs, tmp_path, record_property)
