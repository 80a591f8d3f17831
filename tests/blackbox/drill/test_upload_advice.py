"""A run's report does not advise `for` on the first step of an upload, which would lose another file."""
import pytest

from harness.drilled import User, command_of

FIRST_STEP = '/api/files.getUploadURLExternal'
ASKS_TWICE = f"""for n in 1 2; do send {FIRST_STEP} '{{"filename": "a.pdf", "length": 7}}'; done"""
DECLARED = {'actions': {'urls': {'route': f'POST {FIRST_STEP}', 'unique': {'per': 'content'}}}}


def report(user: User, upstream: dict[str, str], **settings: object) -> str:
    user.configure(upstream=upstream, **settings)
    ran = user.run('run', '--config', user.file, '--', *command_of(ASKS_TWICE))
    assert ran.returncode == 0 and [write.path for write in user.api.runs[-1]] == [FIRST_STEP] * 2
    return ran.stderr


def test_slack_profile_knows_the_step(user: User) -> None:
    said = report(user, {'profile': 'slack'})
    assert 'possible duplicate' not in said and 'for: 10m' not in said


@pytest.mark.parametrize('upstream, settings', [({}, {}), ({}, DECLARED), ({'profile': 'slack'}, DECLARED)])
def test_advice_excludes_such_steps(user: User, upstream: dict[str, str], settings: dict[str, object]) -> None:
    assert 'not for money, a command or a step that returns an ID or URL' in report(user, upstream, **settings)
