"""A write of each kind with its pattern, and the file that `init` writes for it."""
import yaml

TOOL = '''tool() { post $1 '{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "'$2'",
    "arguments": {"to": "canary"}}}' -H 'MCP-Protocol-Version: 2025-06-18'; }\n'''
WRITES = {
    'route': ('''post /v1/orders/ord_1/lines/2 '{"id": "canary"}' ''', 'POST /v1/orders/*/lines/* by id'),
    'glob': ('''post /shops/canary/orders '{"order": {"ref": "canary"}}' ''', 'POST /shops/*/orders by /order/ref'),
    'form': ('curl -fs "$API/v1/charges/?api_key=canary" -d "meta[ref]=canary"', 'POST /v1/charges by meta[ref]'),
    'redirect': ('curl -fs $API/form -d ref=canary', 'POST /form by ref'),
    'job': ('curl -fs $API/v1/charges -d ref=canary -HCounterfoil-Task:t -HCounterfoil-Attempt:$$', 'POST /v1/charges'),
    'mutation': ('''post /graphql '{"query": "mutation { pay(ref: \\"canary\\") { id } }"}' ''', 'op:pay by ref'),
    'rpc': ('''post /rpc '{"jsonrpc": "2.0", "id": 1, "method": "pay", "params": ["canary"]}' ''', 'op:pay by /0'),
    'aws': ('''post / '{"Body": "canary"}' -H 'X-Amz-Target: AmazonSQS.SendMessage' ''', 'op:SendMessage by Body'),
    'tool': (TOOL + 'tool /mcp send', 'tool:send by to'),
    'secret-url': (TOOL + 'tool /mcp/canary0123456789abcdef/sse send', 'tool:send by to'),
}


def written(user):
    checked = user.run('config', 'check', user.file)
    assert checked.returncode == 0 and 'warning' not in checked.stderr
    assert 'canary' not in user.file.read_text()
    return yaml.safe_load(user.file.read_text())
