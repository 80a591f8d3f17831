#!/usr/bin/python3
"""Fetch the Debian source packages of the bundled libraries and unpack them with their patches.

Usage: sources.py [--strict] DIRECTORY

apt runs on a private state in DIRECTORY/apt, with the machine's own Debian mirrors, and verifies the
signatures. The packages go to DIRECTORY/sources/NAME, the patched trees to DIRECTORY/src/NAME, and
their description to DIRECTORY/sources.json.

A mirror may list a version that it cannot deliver. The next older one is then used with a warning,
which --strict makes an error.
"""

import argparse
import json
import platform
import shutil
import subprocess
import sys
from dataclasses import asdict, dataclass
from functools import cmp_to_key
from pathlib import Path

from bundled import LIBRARIES


@dataclass
class Source:
    package: str
    version: str
    suite: str
    files: dict[str, str]  # SHA-256 by file name
    superseded_by: str = ""


def output(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def apt_options(state: Path, suite: str) -> list[str]:
    """Options that confine apt to the private state and one suite; "all" selects every suite."""
    return [
        f"-oDir::Etc::SourceList={state / suite}.list",
        f"-oDir::Etc::SourceParts={state / 'empty'}",
        f"-oDir::State::Lists={state / 'lists'}",
        "-oDir::State::status=/dev/null",
        f"-oDir::Cache={state}",
        "-oDir::Cache::pkgcache=",
        "-oDir::Cache::srcpkgcache=",
        "-oAPT::Sandbox::User=root",  # apt's own user may not be able to enter the checkout
        "-oAcquire::Retries=3",
    ]


def update(state: Path) -> list[str]:
    """Download the source indexes of this Debian release, and return its suites."""
    codename = platform.freedesktop_os_release().get("VERSION_CODENAME", "")
    targets = output("apt-get", "indextargets", "--format", "$(CODENAME) $(REPO_URI) $(RELEASE)",
                     "Origin: Debian", "Component: main")
    entries = {
        suite: f"deb-src {uri.rstrip('/')} {release} main\n"
        for suite, uri, release in map(str.split, targets.splitlines())
        if suite in (codename, f"{codename}-updates", f"{codename}-security")
    }
    if codename not in entries:
        sys.exit("release: apt knows no Debian mirror; build on Debian, after apt-get update")
    for directory in ("empty", "lists/partial"):
        (state / directory).mkdir(parents=True, exist_ok=True)
    for suite, entry in {**entries, "all": "".join(entries.values())}.items():
        (state / f"{suite}.list").write_text(entry)
    # The machine's hooks maintain the machine's state.
    (state / "apt.conf").write_text("#clear APT::Update;\n")
    subprocess.run(["apt-get", "-c", str(state / "apt.conf"), *apt_options(state, "all"), "-qq", "--error-on=any",
                    "update"], check=True)
    return sorted(entries)


def candidates(state: Path, suites: list[str]) -> dict[str, list[Source]]:
    """Every listed source of each library, newest first."""
    found: dict[str, list[Source]] = {name: [] for name in LIBRARIES}
    binaries = {name: library.binary_package for name, library in LIBRARIES.items()}
    for suite in suites:
        listing = subprocess.run(["apt-cache", *apt_options(state, suite), "showsrc", *binaries.values()],
                                 capture_output=True, text=True).stdout  # it complains about absent packages
        for paragraph in filter(str.strip, listing.split("\n\n")):
            fields = dict(line.split(":", 1) for line in paragraph.replace("\n ", " ").splitlines())
            sums = fields["Checksums-Sha256"].split()
            source = Source(fields["Package"].strip(), fields["Version"].strip(), suite,
                            dict(zip(sums[2::3], sums[::3])))
            for name, binary in binaries.items():
                if binary in fields["Binary"].replace(",", " ").split():
                    found[name].append(source)
    return {name: sorted(sources, key=cmp_to_key(newer_first)) for name, sources in found.items()}


def newer_first(left: Source, right: Source) -> int:
    if left.version == right.version:
        return 0
    return 1 if subprocess.run(["dpkg", "--compare-versions", left.version, "gt", right.version]).returncode else -1


def download(state: Path, name: str, sources: list[Source], directory: Path, strict: bool) -> Source:
    """Download the newest source that the mirrors deliver. apt keeps files whose hash is right."""
    directory.mkdir(parents=True, exist_ok=True)
    errors = ""
    for source in sources:
        if source.version != sources[0].version:
            if strict:
                break
            source.superseded_by = sources[0].version
        result = subprocess.run(["apt-get", *apt_options(state, source.suite), "-qq", "source", "--only-source",
                                 "--download-only", f"{source.package}={source.version}"],
                                cwd=directory, capture_output=True, text=True)
        if result.returncode == 0:
            for path in directory.iterdir():
                if path.name not in source.files:
                    path.unlink()
            return source
        errors += result.stderr
    sys.exit(f"{errors}release: cannot download the current source of {name}; try another Debian mirror")


def unpack(source: Source, directory: Path, tree: Path) -> None:
    stamp = tree.with_suffix(".version")
    if tree.exists() and stamp.exists() and stamp.read_text() == source.version:
        return
    stamp.unlink(missing_ok=True)
    shutil.rmtree(tree, ignore_errors=True)
    tree.parent.mkdir(exist_ok=True)
    description = next(name for name in source.files if name.endswith(".dsc"))
    # apt has checked every file against the signed index.
    subprocess.run(["dpkg-source", "-q", "--no-check", "--no-copy", "--extract", directory / description, tree],
                   check=True, stdout=subprocess.DEVNULL)
    stamp.write_text(source.version)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--strict", action="store_true")
    parser.add_argument("directory", type=Path)
    arguments = parser.parse_args()
    top = arguments.directory.resolve()
    state = top / "apt"

    manifest = {}
    for name, sources in candidates(state, update(state)).items():
        source = download(state, name, sources, top / "sources" / name, arguments.strict)
        unpack(source, top / "sources" / name, top / "src" / name)
        if source.superseded_by:
            print(f"release: warning: the mirror does not deliver {source.package} {source.superseded_by}; "
                  f"using {source.version}, which may lack security fixes", file=sys.stderr)
        manifest[name] = asdict(source)
    (top / "sources.json").write_text(json.dumps(manifest, indent=2) + "\n")


if __name__ == "__main__":
    main()
