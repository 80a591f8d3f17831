#!/usr/bin/python3
"""Count the gateway's user-space instructions per first write and per replay, under Valgrind.

A figure is the difference between two whole runs, one with the requests and one without. That
excludes start-up and includes deferred work. Writes share the cost of a commit, so they are counted
both one at a time and in waves of 64. Exits 1 if a figure exceeds the baseline's by the margin.
Writes with a business key are counted too, beside the keyed write. Also exits 1 if a first
write with `per: content` takes over 1.15 times the instructions of one with `by`, or a third commit.
"""

import argparse
import http.client
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from pathlib import Path

import load
import services

CONNECTIONS = 64
WARM_UP_KEYS = 2 * CONNECTIONS
TIMEOUT_S = 120
SETTINGS = "threads: 1\nlimits: {idle_timeout: 1h}\n"
DECLARED = "version: 2\nactions: {tickets: {route: POST /v1/tickets, unique: {%s}}}\n"
BY, PER_CONTENT = "by: [source_event_id]", "per: content"
CONTENT_RATIO_MAX = 1.15


@dataclass(frozen=True)
class Workload:
    kind: str
    wave: int  # requests sent together
    requests: int
    unique: str = ""  # the business key, if the write is declared
    is_in_task: bool = False
    has_idempotency_key: bool = True


NO_REQUESTS = Workload("none", 1, 0)
WORKLOADS = Workload("first", CONNECTIONS, 2048), Workload("first", 1, 512), Workload("replay", CONNECTIONS, 2048)


@dataclass
class Count:
    instructions: float
    commits: float


def send_declared(connection: http.client.HTTPConnection, key: str, workload: Workload, api_key: str) -> None:
    headers = {"Content-Type": "application/json", "Counterfoil-Key": api_key}
    if workload.has_idempotency_key:
        headers["Idempotency-Key"] = key
    if workload.is_in_task:
        headers |= {"Counterfoil-Task": key, "Counterfoil-Attempt": f"{key}-1"}
    connection.request("POST", "/v1/tickets", load.BODY.replace("evt_", key), headers)


def send(connections: list[http.client.HTTPConnection], keys: list[int], workload: Workload, api_key: str) -> None:
    """Send one request on each connection, wait for all responses, and repeat."""
    for start in range(0, len(keys), len(connections)):
        for connection, key in zip(connections, keys[start:]):
            if workload.unique:
                send_declared(connection, load.key_of("bench", key), workload, api_key)
            else:
                load.send(connection, load.key_of("bench", key))
        for connection in connections:
            response = connection.getresponse()
            body = response.read()
            if response.status != 201:
                sys.exit(f"invalid run: status {response.status}: {body!r}")


def count_run(program: Path, workload: Workload, upstream: services.Upstream, profile: Path) -> Count:
    """Count from start to exit, on a new store."""
    warm_up = list(range(WARM_UP_KEYS))
    keys = [i % WARM_UP_KEYS if workload.kind == "replay" else WARM_UP_KEYS + i for i in range(workload.requests)]
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="counterfoil-bench-")))
        head = DECLARED % workload.unique if workload.unique else services.KEYED
        # Under Valgrind, idle connections would time out and be reopened at random.
        gateway = services.Gate(program.name, directory, upstream, program.resolve(), SETTINGS, idle_timeout="1h",
                                head=head)
        gateway.command[:0] = ["valgrind", "--tool=callgrind", "--vgdb=no", f"--callgrind-out-file={profile}"]
        stack.callback(gateway.stop)
        gateway.start()
        create = [str(program), "key", "create", "--account", "shop", "--agent", "bench", "--data", f"{directory}/data"]
        api_key = subprocess.run(create, capture_output=True, text=True, check=True).stdout.strip()
        connections = [stack.enter_context(closing(http.client.HTTPConnection(gateway.address, timeout=TIMEOUT_S)))
                       for _ in range(CONNECTIONS)]
        before = upstream.count()
        # Under `per: content`, a repeat without an idempotency key would be a new write.
        send(connections, warm_up * (2 if workload.has_idempotency_key else 1), workload, api_key)
        send(connections[:workload.wave], keys, workload, api_key)
        effects, writes = upstream.count() - before, len({*warm_up, *keys})
        if effects != writes:
            sys.exit(f"invalid run: {effects} effects of {writes} writes")
        commits = gateway.metrics()["commit_seconds_count"]
    return Count(int(profile.read_text().rpartition("totals:")[2]), commits)


def measure(name: str, program: Path, upstream: services.Upstream, profiles: Path) -> list[float]:
    """Print and return the instructions per request of each workload."""
    idle = count_run(program, NO_REQUESTS, upstream, profiles / f"{name}-none.out")
    figures = []
    for workload in WORKLOADS:
        run = count_run(program, workload, upstream, profiles / f"{name}-{workload.kind}-{workload.wave}.out")
        figures.append((run.instructions - idle.instructions) / workload.requests)
        print(f"| {name} | {workload.kind} | {workload.wave} | {figures[-1]:,.0f} "
              f"| {(run.commits - idle.commits) / workload.requests:.3f} |", flush=True)
    return figures


def measure_declared(program: Path, upstream: services.Upstream, profiles: Path, keyed: float) -> None:
    for name, is_in_task in ("by", False), ("by-in-task", True):
        workload = replace(WORKLOADS[0], unique=BY, is_in_task=is_in_task)
        idle = count_run(program, replace(workload, requests=0), upstream, profiles / f"{name}-none.out")
        run = count_run(program, workload, upstream, profiles / f"{name}.out")
        figure = (run.instructions - idle.instructions) / workload.requests
        print(f"| current | first, {name} | {workload.wave} | {figure:,.0f} ({figure / keyed:.2f} of keyed) "
              f"| {(run.commits - idle.commits) / workload.requests:.3f} |", flush=True)


def compare_content(program: Path, upstream: services.Upstream, profiles: Path, requests: int) -> None:
    """Compare first writes without an idempotency key. Only those sent one at a time show their own commits."""
    counts = {}
    for name, unique in ("by", BY), ("content", PER_CONTENT):
        workload = replace(NO_REQUESTS, kind="first", unique=unique, has_idempotency_key=False)
        idle = count_run(program, workload, upstream, profiles / f"keyless-{name}-none.out")
        for wave, writes in (CONNECTIONS, requests), (1, requests // 4):
            run = count_run(program, replace(workload, wave=wave, requests=writes), upstream,
                            profiles / f"keyless-{name}-{wave}.out")
            count = Count((run.instructions - idle.instructions) / writes, (run.commits - idle.commits) / writes)
            counts[unique, wave] = count
            print(f"| current | first, {name}, no idempotency key | {wave} | {count.instructions:,.0f} "
                  f"({count.instructions / counts[BY, wave].instructions:.2f} of by) | {count.commits:.3f} |",
                  flush=True)
    for wave in CONNECTIONS, 1:
        if counts[PER_CONTENT, wave].instructions > CONTENT_RATIO_MAX * counts[BY, wave].instructions:
            sys.exit(f"`per: content` takes more than {CONTENT_RATIO_MAX} times the instructions of `by`")
    if counts[PER_CONTENT, 1].commits > counts[BY, 1].commits + 0.5:  # two, and a share of the background work
        sys.exit("`per: content` takes a third commit")


def compare(options: argparse.Namespace, stack: ExitStack) -> bool:
    # On one core and without preemption on wake-up, a thread queues a whole wave before the next one runs.
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="counterfoil-bench-")))
    profiles = (options.profiles or directory).resolve()
    profiles.mkdir(parents=True, exist_ok=True)
    upstream = services.Upstream(directory / "upstream")
    stack.callback(upstream.stop)
    upstream.start()

    print("| Program | Load | Connections | Instructions per request | Commits per request |\n" + "| --- " * 5 + "|")
    compare_content(options.binary, upstream, profiles, options.content_writes)
    if options.only_content:
        return True
    figures = measure("current", options.binary, upstream, profiles)
    measure_declared(options.binary, upstream, profiles, figures[0])
    if not options.baseline:
        return True
    ratios = [ours / theirs for ours, theirs in zip(figures, measure("baseline", options.baseline, upstream, profiles))]
    print("\nCurrent ÷ baseline:\n")
    for workload, ratio in zip(WORKLOADS, ratios):
        print(f"- {workload.kind}, {workload.wave} at a time: {ratio:.3f}")
    return bool(max(ratios) <= 1 + options.margin / 100)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=Path, default=Path(__file__).resolve().parents[1] / "build/counterfoil")
    parser.add_argument("--baseline", type=Path, help="another build, made with the same compiler options")
    parser.add_argument("--margin", type=float, default=3, help="in percent (default: %(default)s)")
    parser.add_argument("--profiles", type=Path, help="keep the files for callgrind_annotate in this directory")
    parser.add_argument("--only-content", action="store_true", help="only compare `per: content` with `by`")
    parser.add_argument("--content-writes", type=int, default=WORKLOADS[0].requests, metavar="N",
                        help="the number of writes in that comparison (default: %(default)s)")
    options = parser.parse_args()
    if options.content_writes <= 0 or options.content_writes % CONNECTIONS:
        parser.error(f"--content-writes must be a positive multiple of {CONNECTIONS}")
    os.environ["PATH"] += ":/usr/sbin"
    for program in ("valgrind", "nginx"):
        if not shutil.which(program):
            parser.error(f"{program} is not installed: run `tools/setup bench`")
    for path in (options.binary, options.baseline):
        if path and not path.is_file():
            parser.error(f"{path} does not exist")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with ExitStack() as stack:
        if not compare(options, stack):
            sys.exit(f"more than {options.margin:g}% over the baseline")


if __name__ == "__main__":
    main()
