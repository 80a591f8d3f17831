"""Makes boto3 calls that are safe to retry: aws_retries.py URL."""
import sys

import boto3

session = boto3.Session('AKIAEXAMPLE', 'secret', region_name='us-east-1')
ROLE = {'RoleArn': 'arn:aws:iam::123456789012:role/job', 'RoleSessionName': 'job'}


def client(service):
    return session.client(service, endpoint_url=sys.argv[1])


client('ec2').run_instances(MinCount=1, MaxCount=1)
client('ecs').run_task(taskDefinition='job')
client('eks').create_addon(clusterName='a', addonName='b')
client('sqs').receive_message(QueueUrl=sys.argv[1])
client('sts').assume_role(**ROLE)
client('sts').assume_role_with_web_identity(**ROLE, WebIdentityToken='token')
