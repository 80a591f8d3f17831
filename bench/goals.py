"""Measures the product's speed goals, beside another release with the same files. Use `make bench-goals`.

The parts are:

    keyed    writes with only an idempotency key, over HTTP
    confirm  writes with `confirm` in one task, beside those without it, with many writes stored
    calls    30 and 300 parallel MCP calls of 20 kB under a profile
    starts   a first and a warm `run -- true` with 800 and 8,000 keyed actions
    memory   the gateway after runs from 1 and from 64 checkouts
    mcp      one client's MCP calls, beside mcp-proxy

Prints one Markdown table of medians. In parentheses is the median of each round's ratio to what the target names.
Exits with 1 if a goal is missed.
"""
import argparse
import contextlib
import dataclasses
import statistics
import sys
from collections.abc import Callable
from pathlib import Path

import full_store
import growth
import host
import keyed
import tool_calls
from fleet import Bench
from host import BASELINE, CURRENT
from rounds import Rounds, Sample, figure, print_row, ratios, take_turns
from tool_calls import PEER

Results = dict[str, Rounds]  # by workload
Part = Callable[[Path, contextlib.ExitStack, argparse.Namespace], Results]


@dataclasses.dataclass(frozen=True)
class Goal:
    title: str
    workload: str
    column: str
    ratio_max: float = 0  # without one, the row is only there for comparison
    reference: str = ''  # another subject of the workload, or the same subject in another workload


GOALS = [
    Goal('CPU for a write with an idempotency key, µs', 'keyed', 'cpu', 0.9, BASELINE),
    Goal('CPU for a `per: content` write in a task, {stored:,} stored, µs', 'content', 'cpu'),
    Goal('The same with `confirm`, µs', 'confirm', 'cpu', 1.25, 'content'),
    Goal("Gateway's CPU for 30 parallel calls of 20 kB under a profile, ms", '30 calls', 'cpu'),
    Goal('The same for 300, ms', '300 calls', 'cpu', 12, '30 calls'),
    Goal("Gateway's CPU for a first start, 800 keyed actions, ms", '800 actions', 'first'),
    Goal('The same with 8,000, ms', '8,000 actions', 'first', 12, '800 actions'),
    Goal("Gateway's CPU for a warm start, 800 keyed actions, ms", '800 actions', 'warm'),
    Goal('The same with 8,000, ms', '8,000 actions', 'warm', 12, '800 actions'),
    Goal(f'Memory after a run with {growth.CHECKOUT_ACTIONS} actions, MiB', 'One checkout', 'memory'),
    Goal('The same after runs from 64 checkouts, MiB', '64 checkouts', 'memory', 2, 'One checkout'),
    Goal("Median time of one client's MCP call, ms", 'mcp', 'p50', 1.4, PEER),
]


def measure_keyed(folder: Path, stack: contextlib.ExitStack, options: argparse.Namespace) -> Results:
    bench = keyed.Bench(folder, stack, options.rounds, options.seconds)
    gateways = bench.gateways(host.programs(options))
    bench.warm_up(gateways)
    return {'keyed': bench.compare(gateways, 'first', keyed.CONNECTIONS)}


def measure_confirm(folder: Path, stack: contextlib.ExitStack, options: argparse.Namespace) -> Results:
    bench = Bench(options.binary, folder, stack, full_store.upstream_address(options))
    return {name: {CURRENT: samples} for name, samples in full_store.measure_confirm(bench, options).items()}


def measure_mcp(folder: Path, stack: contextlib.ExitStack, options: argparse.Namespace) -> Results:
    return {'mcp': tool_calls.compare(tool_calls.start(folder, stack, options), 1, options)}


def at_sizes(measure: Callable[[Path, Path, int], Sample], sizes: dict[str, int]) -> Part:
    def part(folder: Path, _: contextlib.ExitStack, options: argparse.Namespace) -> Results:
        programs = host.programs(options)
        subjects = {f'{workload}/{name}': (binary, folder, size)
                    for workload, size in sizes.items() for name, binary in programs.items()}
        rounds = take_turns(subjects, options.rounds, lambda subject: measure(*subject))
        return {workload: {name: rounds[f'{workload}/{name}'] for name in programs} for workload in sizes}
    return part


PARTS: dict[str, Part] = {
    'keyed': measure_keyed, 'confirm': measure_confirm,
    'calls': at_sizes(growth.parallel_calls, {'30 calls': 30, '300 calls': 300}),
    'starts': at_sizes(growth.starts, {'800 actions': 800, '8,000 actions': 8000}),
    'memory': at_sizes(growth.checkouts, {'One checkout': 1, '64 checkouts': 64}),
    'mcp': measure_mcp}


def ratio(goal: Goal, results: Results, subject: str) -> float | None:
    rounds = results[goal.workload]
    reference = results[goal.reference][subject] if goal.reference in results else rounds.get(goal.reference)
    if not reference or subject == goal.reference:
        return None
    return statistics.median(ratios(rounds[subject], reference, goal.column))


def cell(goal: Goal, results: Results, subject: str) -> str:
    if subject not in results[goal.workload]:
        return ''
    median = figure([sample[goal.column] for sample in results[goal.workload][subject]])
    value = None if subject == PEER else ratio(goal, results, subject)
    return median if value is None else f'{median} ({value:.2f})'


def verdict(goal: Goal, results: Results) -> str:
    value = ratio(goal, results, CURRENT)
    if value is None:
        return 'needs a baseline' if goal.ratio_max else ''
    return 'met' if value <= goal.ratio_max else 'missed'


def report(results: Results, stored: int) -> bool:
    """False if a goal was missed."""
    goals = [goal for goal in GOALS if goal.workload in results]
    subjects = BASELINE, CURRENT, PEER
    print_row('Measure', [*subjects, 'Target', 'Result'])
    print_row('---', ['---:'] * len(subjects) + ['---'] * 2)
    for goal in goals:
        target = f'≤ {goal.ratio_max:g} × {goal.reference}' if goal.ratio_max else ''
        print_row(goal.title.format(stored=stored),
                  [*(cell(goal, results, subject) for subject in subjects), target, verdict(goal, results)])
    return all(verdict(goal, results) != 'missed' for goal in goals)


def main() -> int:
    parser = host.parser(__doc__, rounds=5)
    parser.add_argument('parts', nargs='*', default=list(PARTS), help='(default: all)')
    parser.add_argument('--seconds', type=host.positive, default=3, help='of a round of keyed or mcp')
    parser.add_argument('--stored', type=host.positive, default=1_000_000, help='the store size of confirm')
    full_store.add_options(parser)
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f'the parts are {", ".join(PARTS)}')
    results: Results = {}
    for part in options.parts:
        print(f'Measuring {part}', file=sys.stderr)
        with host.workspace(options.directory) as (folder, stack):
            results |= PARTS[part](folder, stack, options)
    print(host.describe(options.directory, host.programs(options)))
    return 0 if report(results, options.stored) else 1


if __name__ == '__main__':
    sys.exit(main())
