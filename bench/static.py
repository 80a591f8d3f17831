#!/usr/bin/python3
"""Compare the static program with the Debian build: first writes to an HTTPS upstream, in paired rounds.

Exits 1 if the static program misses a target, if a request fails, or unless each write has one effect.
"""

import argparse
import secrets
import sys
import tempfile
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from statistics import median

import load
import services

CONNECTIONS = 64
WARM_UP_S = 2
RATE_RATIO_MIN = 0.9
PEAK_MIB_MAX = 64
SIZE_MB_MAX = 15


@dataclass
class Round:
    rate: float
    cpu_us: float  # per write
    p99_ms: float


def measure(gateway: services.Gate, upstream: services.Upstream, seconds: int) -> Round:
    # The connection pool may have closed since this gateway's last round.
    load.wrk(gateway.address, CONNECTIONS, 1, "first", secrets.token_hex(3))
    gateway.wait_until_idle()
    effects, cpu_us = upstream.count(), gateway.cpu_us()
    seen = load.wrk(gateway.address, CONNECTIONS, seconds, "first", secrets.token_hex(3))
    gateway.wait_until_idle()
    effects, cpu_us = upstream.count() - effects, gateway.cpu_us() - cpu_us
    writes = seen["requests"]
    # wrk abandons up to one request per connection when its time is up.
    if seen["bad_status"] or seen["broken"] or not 0 < writes <= effects <= writes + CONNECTIONS:
        sys.exit(f"invalid round of {gateway.name}: {effects} effects of {seen}")
    return Round(writes / seen["microseconds"] * 1e6, cpu_us / writes, seen["p99_us"] / 1000)


def median_ratio(ours: list[Round], theirs: list[Round], figure: str) -> float:
    return float(median(getattr(one, figure) / getattr(other, figure) for one, other in zip(ours, theirs)))


def compare(options: argparse.Namespace, stack: ExitStack) -> bool:
    directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="bench-", dir=options.directory)))
    upstream = services.Upstream(directory / "upstream")
    gateways = [services.Gate(name, directory / name, upstream, getattr(options, name).resolve(), scheme="https")
                for name in ("debian", "static", "baseline") if getattr(options, name)]
    debian, static = gateways[:2]
    stack.callback(upstream.stop)
    upstream.start()
    for gateway in gateways:
        stack.callback(gateway.stop)
        gateway.start()
    rounds: dict[services.Gate, list[Round]] = {gateway: [] for gateway in gateways}
    for gateway in rounds:
        load.wrk(gateway.address, CONNECTIONS, WARM_UP_S, "first", secrets.token_hex(3))
    for number in range(options.rounds):
        for gateway in gateways if number % 2 else gateways[::-1]:
            rounds[gateway].append(measure(gateway, upstream, options.seconds))

    print("| Build | Writes/s | CPU µs per write | p99 ms | Peak MiB |\n| --- | --- | --- | --- | --- |")
    for gateway, results in rounds.items():
        print(f"| {gateway.name} | {median(each.rate for each in results):,.0f} "
              f"| {median(each.cpu_us for each in results):.1f} | {median(each.p99_ms for each in results):.1f} "
              f"| {gateway.peak_kib() / 1024:.1f} |")
    if options.baseline:
        cpu, rate, p99 = (median_ratio(rounds[static], rounds[gateways[-1]], figure)
                          for figure in ("cpu_us", "rate", "p99_ms"))
        print(f"\nStatic ÷ baseline: CPU {cpu:.2f}, rate {rate:.2f}, p99 {p99:.2f}")
    ratio = median_ratio(rounds[static], rounds[debian], "rate")
    peak_mib, size_mb = static.peak_kib() / 1024, options.static.stat().st_size / 1e6
    print(f"\nCPU ÷ Debian build: {median_ratio(rounds[static], rounds[debian], 'cpu_us'):.2f}\n"
          f"Rate ÷ Debian build: {ratio:.2f} (target ≥ {RATE_RATIO_MIN})\n"
          f"Peak memory: {peak_mib:.1f} MiB (target ≤ {PEAK_MIB_MAX})\n"
          f"Size: {size_mb:.1f} MB (target < {SIZE_MB_MAX})")
    return bool(ratio >= RATE_RATIO_MIN and peak_mib <= PEAK_MIB_MAX and size_mb < SIZE_MB_MAX)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--static", type=Path, required=True)
    parser.add_argument("--debian", type=Path, required=True)
    parser.add_argument("--baseline", type=Path, help="another static program to compare with")
    parser.add_argument("--directory", type=Path, default="/var/tmp", help="for the data; must be on a disk")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--seconds", type=int, default=3)
    with ExitStack() as stack:
        if not compare(parser.parse_args(), stack):
            sys.exit("a target was missed")


if __name__ == "__main__":
    main()
