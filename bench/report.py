"""What was measured: medians, ratios, goals, as Markdown and as JSON."""
import json
import os
import pathlib
import platform
import re
import statistics

import lookups
import subprocess
import time

median = statistics.median

# (what, key of figures(), whether more is better, the bound): at 64 connections, unless it says so.
GOALS = [
    ('first writes over HTTPS ÷ nginx', 'https_ratio', True, 0.3),
    ('their CPU ÷ plain HTTP', 'https_cpu_ratio', False, 1.2),
    ('50 ms upstream at 1,000 connections ÷ nginx', 'slow_ratio', True, 0.5),
    ('the same ÷ the Node peer', 'slow_node_ratio', True, 1),
    ('first writes ÷ the Node peer', 'first_node_ratio', True, 2),
    ('replay p99 ÷ the Node peer', 'replay_p99', False, 1),
    ('the same right after a burst of writes', 'burst_p99', False, 1),
    ('peak memory, in MiB', 'peak_mib', False, 64),
]
SLOW_CONNECTIONS = 1000
GOAL_CONNECTIONS = 64


def first_line(*command):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=10, check=False)
    return done.stdout.split('\n')[0].strip()


def machine(binary):
    model = re.search(r'^model name\s*: (.*)$', pathlib.Path('/proc/cpuinfo').read_text(),
                      re.MULTILINE)
    return {'processor': model.group(1) if model else platform.machine(),
            'cores': os.cpu_count(), 'kernel': platform.release(),
            'counterfoil': first_line(str(binary), '--version'),
            'nginx': first_line('nginx', '-v').partition('/')[2],
            'wrk': first_line('wrk', '-v').split()[1], 'time': time.strftime('%FT%TZ', time.gmtime())}


def rounds_of(result, target, kind, connections):
    return [seen for seen in result['rounds']
            if (seen['target'], seen['kind'], seen['connections']) == (target, kind, connections)]


def ratio(result, one, other, kind, connections, key='rate'):
    """The median of the rounds' ratios; None where one of them was not measured."""
    pairs = list(zip(rounds_of(result, one, kind, connections),
                     rounds_of(result, other, kind, connections)))
    if not pairs or not all(b[key] for _, b in pairs):
        return None
    return median(a[key] / b[key] for a, b in pairs)


def figures(result):
    """The numbers that GOALS speaks of."""
    first = ('first', GOAL_CONNECTIONS)
    found = {'https_ratio': ratio(result, 'gate, https', 'nginx, https', *first),
             'https_cpu_ratio': ratio(result, 'gate, https', 'gate', *first, 'cpu_us'),
             'slow_ratio': ratio(result, 'gate', 'nginx', 'slow', SLOW_CONNECTIONS),
             'slow_node_ratio': ratio(result, 'gate', 'node', 'slow', SLOW_CONNECTIONS),
             'first_node_ratio': ratio(result, 'gate', 'node', *first)}
    for kind in ('replay', 'burst'):
        found[f'{kind}_p99'] = ratio(result, 'gate', 'node', kind, GOAL_CONNECTIONS, 'p99_us')
    if 'goal_peak_kib' in result:
        found['peak_mib'] = result['goal_peak_kib'] / 1024
    return found


def judged_goals(result):
    """(what, value, bound in words, whether it holds) of each goal that was measured."""
    numbers = figures(result)
    for what, key, more_is_better, bound in GOALS:
        value = numbers.get(key)
        if value is not None:
            holds = value >= bound if more_is_better else value <= bound
            yield what, value, f'{"≥" if more_is_better else "≤"} {bound}', holds


def missed_goals(result):
    return [what for what, _, _, holds in judged_goals(result) if not holds]


def table(head, rows):
    lines = ['| ' + ' | '.join(head) + ' |', '|' + ' --- |' * len(head)]
    return lines + ['| ' + ' | '.join(row) + ' |' for row in rows]


def load_rows(result):
    order = []
    for seen in result['rounds']:
        at = (seen['kind'], seen['connections'], seen['target'])
        if at not in order:
            order.append(at)
    for kind, connections, target in order:
        rounds = rounds_of(result, target, kind, connections)

        def middle(key):
            return median(seen[key] for seen in rounds)

        nginx = 'nginx, https' if target.endswith(', https') else 'nginx'
        beside = [ratio(result, target, nginx, kind, connections, key)
                  for key in ('rate', 'cpu_us')]
        yield [kind, str(connections), target, f'{middle("rate"):,.0f}',
               f'{middle("p50_us") / 1000:.2f}', f'{middle("p99_us") / 1000:.2f}',
               f'{middle("cpu_us"):.1f}', f'{middle("upstream_cpu_us"):.1f}',
               f'{middle("wrk_cpu_us"):.1f}',
               *('' if target == nginx or one is None else f'{one:.2f}' for one in beside)]


def commit_lines(result):
    """What the store's transactions were like, at each gate's first writes."""
    for kind, connections, target in dict.fromkeys(
            (seen['kind'], seen['connections'], seen['target']) for seen in result['rounds']):
        rounds = rounds_of(result, target, kind, connections)
        if kind != 'replay' and all('commit_us' in seen for seen in rounds):
            yield (f'- {kind}, {target}, {connections} connections: '
                   f'{median(seen["commands_a_commit"] for seen in rounds):.0f} commands a '
                   f'commit, {median(seen["commit_us"] for seen in rounds):.0f} µs each')


def rules_lines(result):
    """What the rules of an action cost: beside the same writes where none is declared."""
    for connections in result['options']['connections']:
        rate, cpu = (ratio(result, 'gate, rules', 'gate, undeclared', 'rules', connections, key)
                     for key in ('rate', 'cpu_us'))
        if rate is not None and cpu is not None:
            yield f'- {connections} connections: CPU {cpu:.2f}, rate {rate:.2f}'


def against_lines(result):
    """This build beside the other one."""
    pairs = {'gate': 'baseline', 'gate, https': 'baseline, https'}
    for kind, connections, target in dict.fromkeys(
            (seen['kind'], seen['connections'], seen['target']) for seen in result['rounds']):
        rate, cpu, p99 = (ratio(result, target, pairs.get(target), kind, connections, key)
                          for key in ('rate', 'cpu_us', 'p99_us'))
        if None not in (rate, cpu, p99):
            yield (f'- {kind}, {target}, {connections} connections: '
                   f'CPU {cpu:.2f}, rate {rate:.2f}, p99 {p99:.2f}')
    peaks = result['peak_kib']
    for target, baseline in pairs.items():
        if baseline in peaks:
            yield f'- peak memory, {target}: {peaks[target] / peaks[baseline]:.2f}'


def stored_lines(result):
    stored, start = result['stored'], result['start_s']
    lines = [f'{stored["operations"]:,} operations stored ({stored["bytes"] / 2**20:,.0f} MiB, '
             f'made in {stored["fill_s"]:.0f} s). Start, until ready: {start["cold"]:.2f} s '
             f'with files read from disk, {start["warm"]:.2f} s with files in memory, '
             f'{start["killed"]:.2f} s after SIGKILL.', '']
    purged = median(seen['purged'] / seen['requests']
                    for seen in rounds_of(result, 'gate, stored', 'purging', GOAL_CONNECTIONS))
    lines += [f'Operations purged per write in the purging rounds: {purged:.2f}; peak memory '
              f'{result["purging_peak_kib"] / 1024:.1f} MiB.', '']
    for kind in ('first', 'replay', 'purging'):
        rate = ratio(result, 'gate, stored', 'gate', kind, GOAL_CONNECTIONS)
        if rate is not None:
            lines += [f'Rate ÷ an empty store, {kind}: {rate:.2f}.', '']
    memory = result['memory_kib']
    lines += [f'Peak memory with them: {memory["open"] / 1024:.1f} MiB with 1,000 connections '
              f'open, {memory["open_and_64_busy"] / 1024:.1f} MiB with 64 more that write, '
              f'{memory["all_busy"] / 1024:.1f} MiB with 1,000 that write at once.', '']
    return lines


def markdown(result):
    about, options, disk = result['machine'], result['options'], result['disk']
    lines = [
        f'{about["counterfoil"]}, nginx {about["nginx"]}, wrk {about["wrk"]}; '
        f'{about["cores"]} cores ({about["processor"]}), Linux {about["kernel"]}, '
        f'{disk["file_system"]}, fsync {disk["fsync_us"]} µs. Everything on this machine; '
        f'{options["rounds"]} rounds of {options["seconds"]} s, alternating; medians. Gate: '
        'default settings, access log on; nginx and node: upstream keep-alive, access log off.', '']
    lines += table(['load', 'connections', 'through', 'requests/s', 'p50 ms', 'p99 ms',
                    'CPU µs', 'upstream µs', 'wrk µs', 'rate ÷ nginx', 'CPU ÷ nginx'],
                   load_rows(result)) + ['']
    lines += ['Commits of first writes:', '', *commit_lines(result), '']
    lines += ['First writes of an action with identity, lock and money, ÷ the same undeclared:', '',
              *rules_lines(result), '']
    if 'against' in result['options']:
        lines += [f'This build ÷ {result["options"]["against"]}:', '', *against_lines(result), '']
    if 'memory_kib' in result:
        lines += stored_lines(result)
    if 'disk_bytes' in result:
        lines += [f'Disk use per first write: {result["disk_bytes"]:,.0f} bytes.', '']
    if 'lookups' in result:
        lines += lookups.report_lines(result['lookups'])
    lines += ['Peak memory after all rounds: ' +
              ', '.join(f'{name} {kib / 1024:.1f} MiB' for name, kib in
                        result['peak_kib'].items()) + '.', '']
    goals = [[what, bound, f'{value:.2f}', 'met' if holds else 'MISSED']
             for what, value, bound, holds in judged_goals(result)]
    if goals:
        lines += table(['goal, at 64 connections', 'bound', 'measured', ''], goals)
    if result['complaints']:
        lines += ['', 'INVALID, these figures count for nothing:', '']
        lines += [f'- {complaint}' for complaint in result['complaints']]
    return '\n'.join(lines)


def save(result, folder):
    """Write it all; the path."""
    folder.mkdir(parents=True, exist_ok=True)
    result['figures'] = figures(result)
    path = folder / (time.strftime('%Y%m%dT%H%M%S', time.gmtime()) + '.json')
    path.write_text(json.dumps(result, indent=1, ensure_ascii=False) + '\n')
    return path
