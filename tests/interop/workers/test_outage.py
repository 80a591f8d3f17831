"""The examples' retry policies, and a short run of bench/outage.py."""
import json
import re
import sys

import yaml

from harness.gate import BINARY, ROOT
from servers import installed
from workers.programs import output

OUTAGE_SECONDS = 300


def test_retries_outlast_settle(shell):
    # Shows that each example still retries after a five-minute outage and the default `settle`.
    reference = (ROOT / 'docs/reference/configuration.md').read_text()
    settle_seconds = 60 * int(re.search(r'`actions\.\*\.probe\.settle`.*default (\d+)m\)', reference)[1])
    script = "import('./retries.mjs').then((policies) => console.log(JSON.stringify(policies)))"
    policies = json.loads(output(shell, installed('node'), '-e', script))
    bullmq, temporal = policies['bullmqRetries'], policies['temporalRetries']
    job = yaml.safe_load((ROOT / 'packaging/kubernetes/agents/job.yaml').read_text())['spec']
    assert bullmq['backoff']['type'] == 'exponential'
    waits_ms = {
        'bullmq': [bullmq['backoff']['delay'] * 2 ** retry for retry in range(bullmq['attempts'] - 1)],
        'temporal': [min(temporal['initialInterval'] * temporal['backoffCoefficient'] ** retry,
                         temporal['maximumInterval']) for retry in range(temporal['maximumAttempts'] - 1)],
        'kubernetes': [min(10_000 * 2 ** retry, 360_000) for retry in range(job['backoffLimit'])],
    }
    for system, waits in waits_ms.items():
        assert sum(waits) / 1000 > OUTAGE_SECONDS + settle_seconds, system


def test_benchmark(shell, tmp_path):
    # Shows that the benchmark's outage reaches some writes, and that a probe lets every job finish and pay once.
    shell.variables['PATH'] += ':/usr/sbin'
    table = output(shell, sys.executable, ROOT / 'bench/outage.py', '--binary', BINARY, '--directory', tmp_path,
                   '--days', '502', '--columns', 'probe', '--scale', '0.1')
    assert '| 502 for 30 s | 30 |' in table
    [log] = tmp_path.glob('outage-*/502.probe/nginx/access.log')
    assert re.search(r'"POST [^"]*" 502 ', log.read_text())
