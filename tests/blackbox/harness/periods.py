"""Keeps a test of daily caps within one day."""
import time

import pytest

DAY = 86400


@pytest.fixture(autouse=True)
def within_one_day() -> None:
    if (left := -time.time() % DAY) < 90:
        time.sleep(left + 1)
