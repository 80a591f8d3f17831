"""Makes a write in each of three AWS protocols, and prints their IDs. boto3 draws the client token itself."""
import os

import boto3

name, url = os.environ['NAME'], os.environ['AWS_ENDPOINT_URL']
sqs, ec2, s3 = (boto3.client(service, 'us-east-1', endpoint_url=url) for service in ('sqs', 'ec2', 's3'))
print(sqs.send_message(QueueUrl=f'{url}/123456789012/{name}', MessageBody='hello')['MessageId'])
print(ec2.create_volume(AvailabilityZone='us-east-1a', Size=1)['VolumeId'])
print(s3.put_object(Bucket=name, Key='file', Body=b'new')['ETag'])
