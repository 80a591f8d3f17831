"""The alert rules and the dashboard, checked by promtool."""
import json
import re

import pytest

from commands import run
from harness.gate import ROOT

ALERTS = ROOT / 'examples/prometheus/alerts.yml'


def test_rules_are_valid():
    assert 'SUCCESS' in run('promtool', 'check', 'rules', ALERTS)


@pytest.mark.parametrize('alert, series, values', [
    ('GatewayDown', 'up{job="counterfoil"}', '1+0x30 0+0x30'),
    ('GatewayDown', 'up{job="counterfoil"}', '1+0x30'),
    ('StoreFailing', 'counterfoil_store_failures_total', '0+0x30 1+1x30'),
    ('UnknownOutcomes', 'counterfoil_operations_needing_operator', '0+0x30 1+0x30'),
])
def test_an_alert_fires_only_after_the_fault(alert, series, values, tmp_path):
    firing = f'count(ALERTS{{alertname="{alert}",alertstate="firing"}})'
    (tmp_path / 'test.yml').write_text(json.dumps({'rule_files': [str(ALERTS)], 'tests': [{
        'interval': '1m', 'input_series': [{'series': series, 'values': values}],
        'promql_expr_test': [{'expr': firing, 'eval_time': '29m', 'exp_samples': []},
                             {'expr': firing, 'eval_time': '55m', 'exp_samples': [{'labels': '{}', 'value': 1}]}]}]}))
    assert 'SUCCESS' in run('promtool', 'test', 'rules', tmp_path / 'test.yml')


def test_dashboard_queries_parse_and_use_exported_metrics(gate, tmp_path):
    panels = json.loads((ROOT / 'examples/grafana/dashboard.json').read_text())['panels']
    queries = [re.sub(r'\$__\w+', '5m', target['expr']) for panel in panels for target in panel['targets']]
    rules = [{'record': f'query{n}', 'expr': query} for n, query in enumerate(queries)]
    (tmp_path / 'rules.yml').write_text(json.dumps({'groups': [{'name': 'dashboard', 'rules': rules}]}))
    assert f'{len(queries)} rules found' in run('promtool', 'check', 'rules', tmp_path / 'rules.yml')
    exported = re.findall(r'(?m)^\w+', gate.operator('/metrics').body.decode())
    assert set(re.findall(r'counterfoil_\w+', ' '.join(queries))) <= set(exported)
