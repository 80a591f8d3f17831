"""Version 1 recognises the AWS calls that are safe to send again."""
import contextlib

from harness.run import Shell
from harness.upstream import Upstream, answer
from line_client import CLIENTS, SECONDS
from test_run_python import NEWEST

SCRIPT = CLIENTS.parent / 'version_1/aws_retries.py'


def test_boto3_retries_client_tokens_and_reads(tmp_path):
    """Each call first gets 503."""
    role = b'<R><AssumeRoleResult/><AssumeRoleWithWebIdentityResult/></R>'
    with contextlib.ExitStack() as cleanup:
        shell, api = Shell(tmp_path), Upstream()
        for each in (shell, api):
            cleanup.callback(each.stop)
        for path, bodies in [('/', [b'<R/>', b'{}', b'{}', role, role]), ('/clusters/a/addons', [b'{}'])]:
            api.plan(path, *(each for body in bodies for each in (answer(503, [], b''), answer(200, [], body))))
        ran = shell.under(('--host', f'127.0.0.1:{api.port}'), (NEWEST, SCRIPT, api.url),
                          {'AWS_EC2_METADATA_DISABLED': 'true'}, seconds=SECONDS)
        assert ran.returncode == 0 and ran.stderr.strip().endswith(': 6 writes'), ran.stderr
        assert len(api.seen()) == 12
