import pytest

from harness.fleet import Proxy, proxy_config


@pytest.fixture
def start(start_gate, api):
    def start_proxy(**options):
        settings = proxy_config(api, **options)
        return Proxy(start_gate(config=settings), settings)
    return start_proxy
