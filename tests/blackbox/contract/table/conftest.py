import pytest

from run.conftest import one_system_root  # noqa: F401

pytest.register_assert_rewrite(f'{__package__}.job', f'{__package__}.rules')
