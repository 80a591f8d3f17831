"""`init` and a run's report read a multipart body as the gateway does."""
import pytest

from harness.drilled import User, command_of

UPLOADS = 'echo clip >clip; for n in aaa bbb; do curl -fsS $API/up -F chat_id=5 -F video=attach://$n -F $n=@clip; done'


def test_undeclared_retry_is_reported(user: User) -> None:
    user.configure()
    assert 'possible duplicate' in user.run('run', '--config', user.file, '--', *command_of(UPLOADS)).stderr


@pytest.mark.parametrize('options, warning', [
    (['POST /up by chat_id', '--may-differ', 'video'], 'two requests had the same key'),
    (['POST /up per task', '--may-differ', 'vide'], 'no request had `vide` of --may-differ (did you mean video?)'),
    (['POST /up by chat'], 'has no field `chat`; choose from: chat_id, video')])
def test_init_reads_the_fields(user: User, options: list[str], warning: str) -> None:
    ran = user.init('--protect', *options, script=UPLOADS)
    assert 'chat_id, video\n' in ran.stdout and warning in ran.stderr and 'no request had `video`' not in ran.stderr
