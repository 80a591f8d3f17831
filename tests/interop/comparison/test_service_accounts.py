"""Two teams share a gateway with tokens from a real kube-apiserver."""
import json

from comparison.test_kubectl import ADMIN, kubernetes
from harness.workloads import share_a_gateway

__all__ = ['kubernetes']


def test_two_teams_hold_only_service_account_tokens(kubernetes, tmp_path):
    def token_for(namespace):
        accounts = f'/api/v1/namespaces/{namespace}/serviceaccounts'
        if not kubernetes.call('GET', accounts + '/agent', ADMIN):
            kubernetes.call('POST', '/api/v1/namespaces', ADMIN, {'metadata': {'name': namespace}})
            kubernetes.call('POST', accounts, ADMIN, {'metadata': {'name': 'agent'}})
        request = {'spec': {'audiences': ['counterfoil'], 'expirationSeconds': 600}}
        return kubernetes.call('POST', accounts + '/agent/token', ADMIN, request)['status']['token']

    jwks = tmp_path / 'jwks.json'
    jwks.write_text(json.dumps(kubernetes.call('GET', '/openid/v1/jwks', ADMIN)))
    issuer = kubernetes.call('GET', '/.well-known/openid-configuration', ADMIN)['issuer']
    share_a_gateway(tmp_path, 2, {'jwks': str(jwks), 'issuer': issuer}, token_for)
