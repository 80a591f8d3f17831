"""Real programs get from `init --search-command`, with an example as their probe, to a passing strict drill."""
import shutil

from comparison.test_aws import Moto
from harness.drilled import command_of
from harness.gate import ROOT
from newcomer.test_searches import Program
from servers import installed


def test_apprise_with_ntfy(user):
    """ntfy lists its messages as JSON lines. Each case has a topic of its own."""
    shutil.copy(ROOT / 'examples/probes/ntfy.sh', user.home)
    (user.home / 'topic').write_text('orders-0')  # of the same form as the drill's, for probe.values
    with Program(user, installed('ntfy'), 'serve', '--listen-http', '127.0.0.1:{port}', '--web-root', 'disable',
                 '--visitor-request-limit-burst', '1000') as ntfy:
        url = f'ntfy://{ntfy.host}/$(cat topic)?mode=private'
        script = f'''{installed('apprise')} -t 'Order "blue chair"' -b Shipped "{url}"'''
        assert user.init_and_drill(
            ['--host', ntfy.host, '--protect', 'POST / by topic,title', '--search-command', f'./ntfy.sh {ntfy.url}'],
            command_of(script), reset='echo orders-$$ >topic',
            check=f'curl -fs "{ntfy.url}/$(cat topic)/json?poll=1" | jq -es length==1') == 6


def test_aws_cli_with_moto(user):
    """The write is a signed form, and its response XML. Moto makes a second VPC with the same block."""
    shutil.copy(ROOT / 'examples/probes/aws-vpc.sh', user.home)
    tools = ROOT / 'build-interop/tools/bin'
    assert (tools / 'aws').exists()  # an older CLI ignores AWS_ENDPOINT_URL
    with Moto() as moto:
        host = f'127.0.0.1:{moto.port}'
        user.variables.update(
            PATH=f'{tools}:{user.variables["PATH"]}', AWS_ENDPOINT_URL=f'http://{host}',
            AWS_REGION='us-east-1', AWS_ACCESS_KEY_ID='FAKEACCESSKEYID', AWS_SECRET_ACCESS_KEY='fake-secret',
            AWS_EC2_METADATA_DISABLED='true', AWS_CLI_SESSION_ID_DISABLED='true')
        (user.home / 'net').write_text('1')
        assert user.init_and_drill(
            ['--host', host, '--protect', 'op:CreateVpc by CidrBlock', '--search-command', './aws-vpc.sh'],
            command_of('aws ec2 create-vpc --cidr-block 10.$(cat net).0.0/16 --query Vpc.VpcId | grep vpc-'),
            reset='echo $(($(cat net) + 1)) >net',
            check=f'curl -fs {host} --aws-sigv4 aws:amz:us-east-1:ec2 -u fake:fake -d Action=DescribeVpcs '
                  '-d Version=2016-11-15 -d Filter.1.Name=cidr -d Filter.1.Value.1=10.$(cat net).0.0/16 '
                  '| grep -o "<vpcId>" | wc -l | grep -x 1') == 6
