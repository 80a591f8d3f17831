#!/usr/bin/env python3
"""Measure the time and peak memory of `counterfoil config import-openapi`.

Without arguments it generates 13 MB documents in JSON and YAML. The target is 5 s and 500 MiB.
For scale, Python then only parses the same file (json, or PyYAML on libyaml).
"""
import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SIZE, WRITES, SECONDS_MAX, MIB_MAX = 13_000_000, 1000, 5, 500
PARSERS = {'.json': 'import json, sys; json.load(open(sys.argv[1]))',
           '.yaml': 'import gc, sys, yaml; gc.disable(); yaml.load(open(sys.argv[1]), yaml.CSafeLoader)'}


def generate(path: Path) -> Path:
    """Small schemas and no indentation: more nodes per byte than a published document has."""
    schema = json.dumps({'type': 'object', 'properties': {
        f'field_{i}': {'type': 'string', 'maxLength': 80, 'description': 'A field.'} for i in range(25)}})
    count = SIZE // len(schema)
    paths = {f'/things{i}/{{id}}': {'post': {'requestBody': {'content': {'application/json': {
        'schema': {'$ref': f'#/components/schemas/S{count - i}'}}}}}} for i in range(WRITES)}
    with path.open('w') as file:
        file.write('---\n' if path.suffix == '.yaml' else '')
        file.write(f'{{"openapi": "3.0.3", "paths": {json.dumps(paths)}, "components": {{"schemas": {{\n')
        file.writelines(f'"S{i}": {schema},\n' for i in range(count))
        file.write(f'"S{count}": {schema}}}}}}}\n')
    return path


def measure(label: str, *command: str | Path) -> bool:
    start = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    seconds, mib = time.monotonic() - start, usage.ru_maxrss / 1024
    print(f'  {label:14} {seconds:6.2f} s elapsed {usage.ru_utime + usage.ru_stime:6.2f} s CPU {mib:5.0f} MiB peak'
          f'{"  FAILED" if status else ""}')
    return status == 0 and seconds < SECONDS_MAX and mib < MIB_MAX


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('documents', nargs='*', type=Path)
    parser.add_argument('--binary', type=Path, default=Path(__file__).resolve().parents[1] / 'build/counterfoil')
    options = parser.parse_args()
    is_met = True
    with tempfile.TemporaryDirectory() as directory:
        for path in options.documents or [generate(Path(directory, f'generated{suffix}')) for suffix in PARSERS]:
            print(f'{path.name}, {path.stat().st_size / 1e6:.1f} MB')
            is_met &= measure('import', options.binary.resolve(), 'config', 'import-openapi', path,
                              '--protect', 'POST /* per content')
            measure('Python, parse', sys.executable, '-c', PARSERS.get(path.suffix, PARSERS['.yaml']), path)
    print(f'Target of {SECONDS_MAX} s and {MIB_MAX} MiB: {"met" if is_met else "MISSED"}')
    return 0 if is_met else 1


if __name__ == '__main__':
    sys.exit(main())
