"""Runs alternating rounds, and prints their results as a Markdown table."""
import statistics
from collections.abc import Callable, Iterable
from typing import TypeVar

Sample = dict[str, float]
Rounds = dict[str, list[Sample]]  # by subject
T = TypeVar('T')


def take_turns(subjects: dict[str, T], rounds: int, measure: Callable[[T], Sample]) -> Rounds:
    """Every other round is in reverse, so that a drift in the host's speed favours no subject."""
    samples: Rounds = {name: [] for name in subjects}
    for number in range(rounds):
        for name in reversed(subjects) if number % 2 else subjects:
            samples[name].append(measure(subjects[name]))
    return samples


def ratios(ours: list[Sample], theirs: list[Sample], column: str) -> list[float]:
    return [a[column] / b[column] for a, b in zip(ours, theirs) if b.get(column)]


def print_row(name: str, cells: Iterable[str]) -> None:
    print('|', ' | '.join([name, *cells]), '|')


def figure(values: list[float]) -> str:
    if not values:
        return ''
    value = statistics.median(values)
    return f'{value:,.{2 if value < 10 else 1 if value < 100 else 0}f}'


def print_rounds(columns: dict[str, str], rounds: Rounds,
                 pairs: list[tuple[str, str]] | None = None, title: str = '') -> None:
    """The medians, then each pair's median ratio and its range. By default, the first row is paired with the rest."""
    print_row(title, columns.values())
    print_row('---', ['---:'] * len(columns))
    for name, samples in rounds.items():
        print_row(name, (figure([each[column] for each in samples if column in each]) for column in columns))
    first, *rest = rounds
    for ours, theirs in [(first, other) for other in rest] if pairs is None else pairs:
        cells = [ratios(rounds[ours], rounds[theirs], column) for column in columns]
        print_row(f'{ours} ÷ {theirs}',
                  (f'{figure(each)} ({min(each):.2f} to {max(each):.2f})' if each else '' for each in cells))
    print(flush=True)
