"""The alert rules and the dashboard, checked by promtool."""
import json
import re

import pytest

from commands import run
from harness.gate import ROOT

ALERTS = ROOT / 'examples/prometheus/alerts.yml'
# From series.json of `bench/outage.py --days 502 flaky --columns key`, which scrapes every 15 seconds.
DAYS = {
    '502': {
        'paused': [0, 1, 1, 0, 0, 0, 0],
        'pauses_total': [0, 1, 1, 1, 1, 1, 1],
        'paused_requests_total': [0, 38, 161, 228, 228, 228, 228],
        'attempts_total': [0, 61, 61, 82, 226, 300, 300],
        'unknown_total': [0, 3, 3, 3, 3, 3, 3],
    },
    'flaky': {
        'paused': [0, 0, 0, 0, 0, 0, 0, 0],
        'pauses_total': [0, 0, 0, 0, 0, 0, 0, 0],
        'paused_requests_total': [0, 0, 0, 0, 0, 0, 0, 0],
        'attempts_total': [0, 67, 154, 261, 300, 300, 300, 300],
        'unknown_total': [0, 1, 2, 3, 3, 3, 3, 3],
    },
}


def test_rules_are_valid():
    assert 'SUCCESS' in run('promtool', 'check', 'rules', ALERTS)


@pytest.mark.parametrize('alert, series, values', [
    ('GatewayDown', 'up{job="counterfoil"}', '1+0x30 0+0x30'),
    ('GatewayDown', 'up{job="counterfoil"}', '1+0x30'),
    ('StoreFailing', 'counterfoil_store_failures_total', '0+0x30 1+1x30'),
    ('ReloadRefused', 'counterfoil_reload_refused', '0+0x24 1+0x3 0 1+0x30'),
    ('UnknownOutcomes', 'counterfoil_operations_needing_operator', '0+0x30 1+0x30'),
    ('CapNearlyUsed', 'counterfoil_cap_used{action="pay"}', '79+0x30 80+0x30'),
    ('CapRefusingWrites', 'counterfoil_problems_total{problem="cap-exceeded"}', '0+0x30 1+1x30'),
])
def test_an_alert_fires_only_after_the_fault(alert, series, values, tmp_path):
    firing = f'count(ALERTS{{alertname="{alert}",alertstate="firing"}})'
    (tmp_path / 'test.yml').write_text(json.dumps({'rule_files': [str(ALERTS)], 'tests': [{
        'interval': '1m', 'input_series': [{'series': series, 'values': values},
                                           {'series': 'counterfoil_cap_limit{action="pay"}', 'values': '100+0x60'}],
        'promql_expr_test': [{'expr': firing, 'eval_time': '29m', 'exp_samples': []},
                             {'expr': firing, 'eval_time': '55m', 'exp_samples': [{'labels': '{}', 'value': 1}]}]}]}))
    assert 'SUCCESS' in run('promtool', 'test', 'rules', tmp_path / 'test.yml')


@pytest.mark.parametrize('alert', ['UpstreamPaused', 'UnknownOutcomeRateHigh'])
@pytest.mark.parametrize('step', [1, 4], ids=['scraped every 15 s', 'scraped every minute'])
def test_an_outage_alerts_and_rare_errors_do_not(alert, step, tmp_path):
    # Shows that 30 seconds of 502 raise an alert that names the upstream and then ends, and that 1% of 500s never do.
    series = [{'series': f'counterfoil_upstream_{name}{{upstream="{day}"}}',
               'values': ' '.join(map(str, ([0] * 40 + values + values[-1:] * 40)[::step]))}
              for day, metrics in DAYS.items() for name, values in metrics.items()]
    firing = f'ALERTS{{alertname="{alert}",alertstate="firing"}}'
    outage = [{'labels': '{upstream="502"}', 'value': 1}]
    rules = {'rule_files': [str(ALERTS)], 'evaluation_interval': '15s'}
    checks = [('10m', firing, []), ('11m', firing, outage), ('18m', firing, []),
              ('18m', f'max_over_time({firing}[18m])', outage)]
    (tmp_path / 'test.yml').write_text(json.dumps({**rules, 'tests': [{
        'interval': f'{15 * step}s', 'input_series': series,
        'promql_expr_test': [{'expr': f'count by (upstream) ({query})', 'eval_time': time, 'exp_samples': samples}
                             for time, query, samples in checks]}]}))
    assert 'SUCCESS' in run('promtool', 'test', 'rules', tmp_path / 'test.yml')


def test_dashboard_queries_parse_and_use_exported_metrics(gate, tmp_path):
    panels = json.loads((ROOT / 'examples/grafana/dashboard.json').read_text())['panels']
    queries = [re.sub(r'\$__\w+', '5m', target['expr']) for panel in panels for target in panel['targets']]
    rules = [{'record': f'query{n}', 'expr': query} for n, query in enumerate(queries)]
    (tmp_path / 'rules.yml').write_text(json.dumps({'groups': [{'name': 'dashboard', 'rules': rules}]}))
    assert f'{len(queries)} rules found' in run('promtool', 'check', 'rules', tmp_path / 'rules.yml')
    exported = re.findall(r'(?m)^\w+', gate.operator('/metrics').body.decode())
    assert set(re.findall(r'counterfoil_\w+', ' '.join(queries))) <= set(exported)
