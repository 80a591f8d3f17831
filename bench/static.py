#!/usr/bin/python3
"""Compares the static program with the Debian build: first writes to an HTTPS upstream. Use `make bench-static`.

Exits 1 if the static program misses a target.
"""
import statistics
import sys

import host
import keyed
from rounds import print_rounds, ratios

RATE_RATIO_MIN = 0.9
PEAK_MIB_MAX = 64
SIZE_MB_MAX = 15


def main() -> None:
    parser = host.parser(__doc__, rounds=5)
    parser.add_argument("--static", type=host.program, required=True)
    parser.add_argument("--seconds", type=host.positive, default=3, help="of a round")
    options = parser.parse_args()
    with host.workspace(options.directory) as (folder, stack):
        bench = keyed.Bench(folder, stack, options.rounds, options.seconds)
        gateways = bench.gateways({"Static": options.static, **host.programs(options)}, "https")
        rounds = bench.compare(gateways, "https", keyed.CONNECTIONS)
    print_rounds(keyed.COLUMNS, rounds)
    ratio = statistics.median(ratios(rounds["Static"], rounds[host.CURRENT], "rate"))
    peak_mib, size_mb = rounds["Static"][-1]["memory"], options.static.stat().st_size / 1e6
    print(f"Rate ÷ Debian build: {ratio:.2f} (target ≥ {RATE_RATIO_MIN})\n"
          f"Peak memory: {peak_mib:.1f} MiB (target ≤ {PEAK_MIB_MAX})\n"
          f"Size: {size_mb:.1f} MB (target < {SIZE_MB_MAX})")
    if ratio < RATE_RATIO_MIN or peak_mib > PEAK_MIB_MAX or size_mb >= SIZE_MB_MAX:
        sys.exit("a target was missed")


if __name__ == "__main__":
    main()
