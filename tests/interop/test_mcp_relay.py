"""Errors, progress, questions and Stop between the official TypeScript SDK's client and server."""
import pathlib

from declared import tools
from harness.gate import BINARY
from harness.mcp import Client, operation, outcome
from servers import installed

HERE = pathlib.Path(__file__).resolve().parent
REQUEST_TIMEOUT, SIGN_IN_REQUIRED = -32001, -32042


def play(host, scenario, wrapped=True, **mcp):
    """Returns the results of the scenario's calls, and the number of steps that the server took."""
    node, steps = installed('node'), host.home / 'steps'
    file = host.configure(version=2, mcp={'wait': '1s', **mcp}, mcp_servers={'relay': {}},
                          actions=tools('relay', 'create_report'))
    wrapper = [BINARY, 'mcp', *file, '--name', 'relay', '--wrap', '--'] if wrapped else []
    steps.write_text('')
    client = Client([node, HERE / 'mcp_relay_client.mjs', scenario, *wrapper, node, HERE / 'mcp_relay_server.mjs'],
                    cwd=host.home, env={**host.env, 'DO_NOT_TRACK': '1'})
    host.clients.append(client)
    results = client.result(scenario)
    assert client.close() == 0
    return results, len(steps.read_text())


def test_an_exception_arrives_as_it_does_without_the_wrapper(host):
    bare, _ = play(host, 'error', wrapped=False)
    assert bare[0]['thrown']['code'] == -32603 and play(host, 'error')[0] == bare


def test_the_call_runs_after_the_sign_in(host):
    (first, second), steps = play(host, 'signIn')
    assert first['thrown']['code'] == SIGN_IN_REQUIRED and first['thrown']['data']['elicitations'][0]['url']
    assert (outcome(second), steps) == ('created', 1)


def test_progress_outlasts_the_wait(host):
    [result], steps = play(host, 'progress')
    assert (outcome(result), steps) == ('created', 60)


def test_a_timeout_stops_nothing_and_the_retry_hears_the_progress(host):
    (first, retry), steps = play(host, 'timeout')
    assert (first['thrown']['code'], outcome(retry), steps) == (REQUEST_TIMEOUT, 'replayed', 70)


def test_a_slow_answer_outlasts_the_wait(host):
    [result], steps = play(host, 'question')
    assert (outcome(result), steps) == ('created', 1)


def test_stop_ends_the_tool(host):
    """The SDK's server does not respond to a stopped call, so the write runs until `mcp.timeout`."""
    (first, retry), steps = play(host, 'stop', wait='45s', timeout='10s')
    assert 'thrown' in first and (host.home / 'stopped').exists() and steps < 1000
    assert retry['isError'] and operation(retry)['state'] == 'unknown'
