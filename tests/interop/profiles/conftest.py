"""Profiles and SDKs name real hosts, so these tests run only under ../conversations/isolate."""
from conversations.conftest import isolated

__all__ = ['isolated']
