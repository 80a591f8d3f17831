"""Version 1 only warns of a wrong recovered response or an undone write, even under --strict."""
from harness.drilled import PAY

from ..test_command import KEYED
from ..test_recovered import PAYS, REFUNDS, configure, recovering


def test_wrong_response_is_a_warning(user):
    configure(user, recovering({'id': 1}))
    ran = user.drill('lost-response', '--strict', script=PAYS)
    assert ran.returncode == 0 and 'warning: the recovered response lacks /data/made' in ran.stdout


def test_replay_after_a_refund_is_a_warning(user):
    configure(user, KEYED)
    ran = user.drill('activate error-after', script=REFUNDS)
    assert ran.returncode == 0 and f'warning: {PAY} was replayed' in ran.stdout
