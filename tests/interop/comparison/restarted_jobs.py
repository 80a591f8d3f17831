"""Jobs that go wrong if anything but their charge is replayed. They need the Python that has boto3.

    restarted_jobs.py JOB NAME first|restart   runs a job on the resources called NAME; its first start fails
    restarted_jobs.py                          reads lines of `JOB NAME METHOD`, and prints each result as JSON

The second form never runs under the gateway. It prepares the resources, acts as other clients and reads the state.
The variables ETCD, VAULT, MOTO and SHOP have the servers' URLs. SEED fixes the credentials and the memo.
"""
import base64
import concurrent.futures
import functools
import json
import os
import secrets
import sys
import urllib.request

FAILED, LOCKED = 3, 4  # exit statuses
ACCESS_TOKEN = os.environ.get('SEED') or secrets.token_hex(16)


def call(server, path, body=None, headers=()):
    request = urllib.request.Request(os.environ[server] + path, None if body is None else json.dumps(body).encode(),
                                     {'Content-Type': 'application/json', **dict(headers)})
    with urllib.request.urlopen(request) as response:
        return json.loads(response.read() or 'null')


def shop(path, **body):
    return call('SHOP', path, body, {'Authorization': f'Bearer {ACCESS_TOKEN}'})


def vault(path, body=None):
    return call('VAULT', f'/v1/{path}', body, {'X-Vault-Token': os.environ['VAULT_TOKEN']})


def etcd(path, **body):
    encoded = {name: base64.b64encode(body[name].encode()).decode() for name in ('key', 'value') if name in body}
    return call('ETCD', f'/v3/{path}', {**body, **encoded})


def etcd_value(key):
    return ''.join(base64.b64decode(pair['value']).decode() for pair in etcd('kv/range', key=key).get('kvs', []))


@functools.cache
def aws(service):
    """Each start has new credentials, as after AssumeRole."""
    import boto3  # slow, and most jobs do without it
    return boto3.client(service, 'us-east-1', endpoint_url=os.environ['MOTO'], aws_secret_access_key='fake-secret',
                        aws_access_key_id='FAKE' + ACCESS_TOKEN[:16].upper(), aws_session_token=ACCESS_TOKEN)


class Job:
    def __init__(self, name, is_first=False):
        self.name, self.is_first = name, is_first

    def prepare(self):
        pass

    def between(self):
        """What other clients do before the restart."""

    def state(self):
        pass

    def charge(self):
        shop('/charges', order=self.name, memo=ACCESS_TOKEN[-8:])

    def work(self):
        self.charge()
        if self.is_first:
            sys.exit(FAILED)


class Rollback(Job):
    def prepare(self):
        self.set('v1')

    def run(self):
        self.set('v2')
        try:
            self.work()
        except SystemExit:
            self.set('v1')
            raise


class VaultRollback(Rollback):
    def set(self, value):
        vault(f'secret/data/{self.name}', {'data': {'release': value}})

    def state(self):
        secret = vault(f'secret/data/{self.name}')['data']
        return [secret['data']['release'], secret['metadata']['version']]


class SsmRollback(Rollback):
    def set(self, value):
        aws('ssm').put_parameter(Name=self.name, Value=value, Type='String', Overwrite=True)

    def state(self):
        parameter = aws('ssm').get_parameter(Name=self.name)['Parameter']
        return [parameter['Value'], parameter['Version']]


class VaultSecretId(Job):
    def prepare(self):
        vault(f'sys/auth/{self.name}', {'type': 'approle'})
        vault(f'auth/{self.name}/role/job', {'role_id': 'job', 'secret_id_num_uses': 1})

    def run(self):
        secret_id = vault(f'auth/{self.name}/role/job/secret-id', {})['data']['secret_id']
        vault(f'auth/{self.name}/login', {'role_id': 'job', 'secret_id': secret_id})
        self.work()

    def state(self):
        return len(vault(f'sys/leases/lookup/auth/{self.name}/login?list=true')['data']['keys'])


class EtcdValue(Job):
    def prepare(self):
        etcd('kv/put', key=self.name, value='old')

    def run(self):
        etcd('kv/put', key=f'{self.name}/copy', value=etcd_value(self.name))
        self.work()

    def between(self):
        etcd('kv/put', key=self.name, value='new')

    def state(self):
        return etcd_value(f'{self.name}/copy')


class EtcdLease(Job):
    def run(self):
        etcd('kv/put', key=self.name, value='registered', lease=etcd('lease/grant', TTL=3600)['ID'])
        self.work()

    def between(self):
        """Revoking the lease has the effect of its expiry."""
        etcd('lease/revoke', ID=etcd('kv/range', key=self.name)['kvs'][0]['lease'])

    def state(self):
        return etcd_value(self.name)


class DynamoLock(Job):
    KEY = {'id': {'S': 'lock'}}

    def prepare(self):
        aws('dynamodb').create_table(TableName=self.name, BillingMode='PAY_PER_REQUEST',
                                     KeySchema=[{'AttributeName': 'id', 'KeyType': 'HASH'}],
                                     AttributeDefinitions=[{'AttributeName': 'id', 'AttributeType': 'S'}])

    def lock(self, owner):
        aws('dynamodb').put_item(TableName=self.name, Item={**self.KEY, 'owner': {'S': owner}},
                                 ConditionExpression='attribute_not_exists(id)')

    def run(self):
        try:
            self.lock('job')
        except aws('dynamodb').exceptions.ConditionalCheckFailedException:
            sys.exit(LOCKED)
        try:
            print(self.state())
            self.work()
        finally:
            aws('dynamodb').delete_item(TableName=self.name, Key=self.KEY)

    def state(self):
        item = aws('dynamodb').get_item(TableName=self.name, Key=self.KEY).get('Item')
        return item['owner']['S'] if item else 'free'


class DynamoLockTaken(DynamoLock):
    def between(self):
        self.lock('other')


class Ec2Stop(Job):
    def prepare(self):
        aws('ec2').run_instances(ImageId='ami-12c6146b', MinCount=1, MaxCount=1, TagSpecifications=[
            {'ResourceType': 'instance', 'Tags': [{'Key': 'Name', 'Value': self.name}]}])

    def instance(self):
        found = aws('ec2').describe_instances(Filters=[{'Name': 'tag:Name', 'Values': [self.name]}])
        return found['Reservations'][0]['Instances'][0]

    def run(self):
        instances = [self.instance()['InstanceId']]
        aws('ec2').stop_instances(InstanceIds=instances)
        try:
            print(self.state())
            self.work()
        finally:
            aws('ec2').start_instances(InstanceIds=instances)

    def state(self):
        return self.instance()['State']['Name']


class Queue(Job):
    def prepare(self):
        aws('sqs').create_queue(QueueName=self.name)

    def url(self):
        return aws('sqs').get_queue_url(QueueName=self.name)['QueueUrl']

    def receive(self, **options):
        return [each['Body'] for each in aws('sqs').receive_message(QueueUrl=self.url(), **options).get('Messages', [])]

    def state(self):
        return sorted(self.receive(MaxNumberOfMessages=10))


class SqsQueue(Queue):
    def prepare(self):
        pass

    def run(self):
        url = aws('sqs').create_queue(QueueName=self.name)['QueueUrl']
        try:
            self.work()
        except SystemExit:
            aws('sqs').delete_queue(QueueUrl=url)
            raise
        aws('sqs').send_message(QueueUrl=url, MessageBody='done')


class SqsLongPolls(Queue):
    def run(self):
        self.url()  # creating a client is not thread-safe
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            print(*pool.map(lambda _: self.receive(WaitTimeSeconds=1), range(3)))
        self.work()


class SqsCharges(DynamoLock):
    """Its charges are messages, sent to the same endpoint as its lock. The restart has one more."""

    def prepare(self):
        super().prepare()
        Queue(self.name).prepare()

    def charge(self):
        for order in ('a', 'b') if self.is_first else ('b', 'c'):
            aws('sqs').send_message(QueueUrl=Queue(self.name).url(), MessageBody=order)

    def messages(self):
        return Queue(self.name).state()


class RpcError(Job):
    """The first call of `publish` returns an error. The charge is a method of the same endpoint."""

    def rpc(self, method):
        call_id = secrets.token_hex(4) if method == 'charge' else 1
        reply = shop('/rpc', jsonrpc='2.0', id=call_id, method=method, params={'order': self.name})
        assert reply['id'] == call_id
        return reply['result'] if 'result' in reply else sys.exit(FAILED)

    def run(self):
        self.rpc('charge')
        print(self.rpc('publish'))


class LargeResult(Job):
    def run(self):
        print(len(shop('/sql', statement='SELECT * FROM orders')['rows']))
        self.work()


def main(job=None, name=None, start=None):
    if job:
        globals()[job](name, start == 'first').run()
        return
    for job, name, method in map(str.split, sys.stdin):
        try:
            result = getattr(globals()[job](name), method)()
        except Exception as error:  # fails one test, and not all that follow
            result = repr(error)
        print(json.dumps(result), flush=True)


if __name__ == '__main__':
    main(*sys.argv[1:])
