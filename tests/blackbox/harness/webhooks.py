"""Signs webhook deliveries as each sender does. tests/interop compares this with the vendors' libraries."""
import base64
import hmac
import json
import time

KEY = b'a made-up signing secret'
SECRET = 'whsec_' + base64.b64encode(KEY).decode()
SCHEMES = {'webhook': 'standard', 'svix': 'standard', 'stripe': 'stripe', 'github': 'github',
           'shopify': 'shopify', 'slack': 'slack'}


def private_file(path, content):
    path.write_bytes(content)
    path.chmod(0o600)
    return str(path)


def sign(sender, event_id, body, age=0):
    """The headers of one delivery."""
    stamp = str(int(time.time()) - age)

    def mac(prefix, key=SECRET.encode()):
        return hmac.digest(key, prefix.encode() + body, 'sha256')

    if sender == 'stripe':
        return {'Stripe-Signature': f't={stamp},v1={"0" * 64},v1={mac(f"{stamp}.").hex()},v0=00'}
    if sender == 'github':
        return {'X-GitHub-Delivery': event_id, 'X-Hub-Signature-256': 'sha256=' + mac('').hex()}
    if sender == 'shopify':
        return {'X-Shopify-Event-Id': event_id, 'X-Shopify-Webhook-Id': f'{event_id}-delivery',
                'X-Shopify-Topic': 'orders/create', 'X-Shopify-Shop-Domain': 'example.myshopify.com',
                'X-Shopify-API-Version': '2026-01', 'X-Shopify-Hmac-Sha256': base64.b64encode(mac('')).decode()}
    if sender == 'slack':
        return {'X-Slack-Request-Timestamp': stamp, 'X-Slack-Signature': 'v0=' + mac(f'v0:{stamp}:').hex()}
    return {f'{sender}-id': event_id, f'{sender}-timestamp': stamp,
            f'{sender}-signature': 'v1,' + base64.b64encode(mac(f'{event_id}.{stamp}.', KEY)).decode()}


def payload(event_id, attempt=0):
    return json.dumps({'id': event_id, 'event_id': event_id, 'by': 'Zoë', 'attempt': attempt},
                      ensure_ascii=False).encode()


def post(gate, path, body, headers):
    return gate.request('POST', path, body=body, headers={'Content-Type': 'application/json', **headers})


def deliver(gate, path, event_id, attempt=0, sender='webhook'):
    """Each attempt has another body and timestamp."""
    body = payload(event_id, attempt)
    return post(gate, path, body, sign(sender, event_id, body, age=attempt))
