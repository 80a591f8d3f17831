#!/usr/bin/python3
"""Measure `config check`, start-up and reload with 800 and with 8,000 actions of several shapes.

Reports the least CPU time of the rounds. Exits 1 if the larger file takes more than 15 times as long.
"""

import argparse
import json
import re
import resource
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import services

SIZES = 800, 8000
RATIO_MAX = 15
UPSTREAMS = 200
URL = "http://127.0.0.1:9"  # no request is sent
FIELDS = "fields: {ref: {type: string, required: true}}"

# One action of each shape, where # stands for its number.
ACTIONS = {
    "literal": "route: POST /things#",
    "shared-prefix": "route: POST /api/v1/organization/billing/accounts/things#",
    "parameter-first": 'route: "POST /{tenant}/things#"',
    "parameter-last": 'route: "POST /things#/{id}"',
    "custom-method": 'route: "POST /things/{id}:verb#"',
    "business-key": f"route: POST /things#, {FIELDS}, unique: {{by: [ref]}}",
    "warning": "route: POST /things#, unique: {by: [/refs/0]}",
    "approval": "route: POST /things#, approval: {when: always}",
    "probe": f"route: POST /things#, {FIELDS}, "
             'probe: {post: /search#, with: {ref: "{ref}"}, found: {status: 200, at: /0}}',
    "mutation": "route: POST /graphql, mutation: create#",
    "tool": f"tool: mail/send#, {FIELDS}, "
            'probe: {call: find#, with: {ref: "{ref}"}, found: {at: /structuredContent/0}}',
}
SHAPES = *ACTIONS, "upstreams", "profile", "openapi"


def actions(template: str, numbers: range) -> str:
    return "".join(f"  action{i}: {{{template.replace('#', str(i))}}}\n" for i in numbers)


def imported(count: int, program: Path, directory: Path) -> str:
    schema = {"type": "object", "properties": {"ref": {"type": "string"}}}
    item = {"post": {"requestBody": {"content": {"application/json": {"schema": schema}}}}}
    document = directory / "openapi.json"
    document.write_text(json.dumps({"openapi": "3.0.3", "servers": [{"url": URL}],
                                    "paths": {f"/things{i}/{{id}}": item for i in range(count)}}))
    text = subprocess.check_output([program, "config", "import-openapi", document, "--protect", "POST /* by ref"],
                                   text=True, stderr=subprocess.DEVNULL)
    return re.sub(r"(?m)^data:.*\n", "", text)  # measure() gives a temporary directory


def generate(shape: str, count: int, program: Path, directory: Path) -> str:
    head = f"version: 2\nundeclared: deny\nmcp_servers: {{mail: {{}}}}\nupstreams:\n  default:\n    url: {URL}\n"
    if shape == "openapi":
        return imported(count, program, directory)
    if shape == "upstreams":
        head += "".join(f"  api{i}: {{url: '{URL}'}}\n" for i in range(UPSTREAMS))
        body = "".join(actions(f"route: POST /things#, upstream: api{i}", range(i, count, UPSTREAMS))
                       for i in range(UPSTREAMS))
    elif shape == "profile":
        profile = directory / "profile.yaml"
        profile.write_text("actions:\n" + actions(ACTIONS["parameter-last"], range(0, count, 2)))
        head += f"    profile: {profile}\n"
        body = actions(ACTIONS["parameter-last"], range(1, count, 2))
    else:
        body = actions(ACTIONS[shape], range(count))
    return f"{head}actions:\n{body}"


def check_seconds(program: Path, file: Path) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    result = subprocess.run([program, "config", "check", file], capture_output=True, text=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if result.returncode:
        sys.exit(result.stderr[:2000])
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def reload(gateway: services.Service) -> None:
    assert gateway.process
    gateway.process.send_signal(signal.SIGHUP)
    for _ in range(services.IDLE_TRIES):
        if '"reloaded"' in gateway.log.read_text():
            return
        time.sleep(2 * services.IDLE_S)
    sys.exit(f"the gateway did not reload:\n{gateway.log.read_text()[-2000:]}")


def measure(shape: str, count: int, program: Path) -> tuple[float, float, float]:
    """CPU seconds of the check, the start and a reload."""
    with tempfile.TemporaryDirectory(prefix="counterfoil-bench-") as name:
        directory, admin = Path(name), services.free_address()
        file = directory / "counterfoil.yaml"
        gateway = services.Service(shape, directory, [program, "serve", "--config", file])
        file.write_text(f"listen: {gateway.address}\nadmin: {admin}\ndata: {directory}/data\n"
                        + generate(shape, count, program, directory))
        check = check_seconds(program, file)
        try:
            gateway.start(admin, "/readyz", 200)
            start = services.process_cpu_us(gateway.pids[0]) / 1e6
            reload(gateway)
            return check, start, services.process_cpu_us(gateway.pids[0]) / 1e6 - start
        finally:
            gateway.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=Path, default=Path(__file__).resolve().parents[1] / "build/counterfoil")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--shapes", nargs="+", choices=SHAPES, default=SHAPES)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    print("| Shape | `config check`, s | Start-up, s | Reload, s |\n| --- | --- | --- | --- |")
    worst = 0.0
    for shape in options.shapes:
        rounds: dict[int, list[tuple[float, ...]]] = {count: [] for count in SIZES}
        for count in SIZES * options.rounds:
            rounds[count].append(measure(shape, count, options.binary.resolve()))
        least = [[min(step) for step in zip(*rounds[count])] for count in SIZES]
        print(f"| {shape} |", *(f"{small:.2f} → {large:.2f} (×{large / small:.1f}) |" for small, large in zip(*least)),
              flush=True)
        worst = max(worst, *(large / small for small, large in zip(*least)))
    print(f"\nLargest ratio: {worst:.1f} (target ≤ {RATIO_MAX})")
    if worst > RATIO_MAX:
        sys.exit("the target was missed")


if __name__ == "__main__":
    main()
