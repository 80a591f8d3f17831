"""Profiles and SDKs name real hosts, so these tests run only under ../conversations/isolate."""
from comparison.conftest import pytest_terminal_summary
from conversations.conftest import isolated

__all__ = ['isolated', 'pytest_terminal_summary']
