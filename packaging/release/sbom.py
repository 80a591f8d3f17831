#!/usr/bin/python3
"""Write the SBOM and the licence notices of one architecture's program.

Usage: sbom.py DIRECTORY ARCH VERSION OUTPUT

The components are those in the program's link map, so code of unknown origin fails the release. Writes
sbom.cdx.json (CycloneDX 1.5), THIRD-PARTY.txt and licenses/ into the directory OUTPUT.
"""

import hashlib
import json
import os
import platform
import re
import shutil
import subprocess
import sys
import time
import uuid
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import quote

from bundled import LIBRARIES

COMMON_LICENSES = Path("/usr/share/common-licenses")
NOTICE = """\
Counterfoil {version} is licensed under the Apache License 2.0; see LICENSE.

This program is statically linked with the libraries below, which were built from Debian's source
packages. licenses/ holds their copyright notices and licence texts, and sbom.cdx.json their hashes.

{table}

The program uses GNU libunistring, Copyright (C) Free Software Foundation, Inc. That library and its
use are covered by the GNU Lesser General Public License, version 3 or later; see COPYING.LIB and
COPYING in licenses/libunistring/. You may modify the library, link the program with your version, and
reverse engineer the program to debug such modifications. These files of the same release hold the source:

    counterfoil-{version}-source.tar.gz
    counterfoil-{version}-third-party-sources.tar

To link the program with a modified libunistring:

    tar -xf counterfoil-{version}-source.tar.gz
    tar -xf counterfoil-{version}-third-party-sources.tar
    dpkg-source -x counterfoil-{version}-third-party-sources/libunistring/*.dsc my-unistring
    # Edit my-unistring, then:
    make -C counterfoil-{version} static UNISTRING="$PWD/my-unistring"

The result, counterfoil-{version}/build-release/ARCH/counterfoil, can replace the released program.
If you change case folding or normalisation, start with a new data directory, because stored lock names
and fingerprints depend on them.
"""


@dataclass
class Component:
    name: str
    package: str  # Debian's source package
    version: str
    license: str
    texts: list[Path]
    files: dict[str, str] = field(default_factory=dict)  # SHA-256 by name; the first identifies the component
    superseded_by: str = ""


def sha256(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def linked_components(top: Path, arch: str) -> list[Component]:
    link_map = (top / arch / "program/src/cli/counterfoil.map").read_text()
    # Counterfoil's own objects have relative paths. An archive counts if one of its members was taken.
    inputs = re.findall(r"^(\S+\.a)\(|^LOAD (\S+\.o)$", link_map, re.MULTILINE)
    build = top / arch / "program"
    paths = {(build / (archive or single)).resolve() for archive, single in inputs}
    sysroot = (top / arch / "sysroot/lib").resolve()
    owners = {f"lib{archive}.a": name for name, library in LIBRARIES.items() for archive in library.archives}
    owners.update(dict.fromkeys(("rcrt1.o", "crti.o", "crtn.o"), "musl"))

    names, runtime = set(), []
    for path in sorted(paths):
        if path.parent == sysroot and path.name in owners:
            names.add(owners[path.name])
        elif path.name in ("libgcc.a", "libgcc_eh.a", "crtbeginS.o", "crtendS.o"):
            runtime.append(path)
        elif not path.is_relative_to(build) and not path.name.startswith("lto-llvm-"):  # the linker's temporary objects
            sys.exit(f"release: {path} is linked, but belongs to no library in bundled.py")
    if unused := set(LIBRARIES) - names:
        sys.exit(f"release: in bundled.py, but not linked: {', '.join(sorted(unused))}")
    sources = json.loads((top / "sources.json").read_text())
    return [built_library(name, sources[name], top / "src" / name) for name in LIBRARIES] + [gcc_runtime(runtime)]


def built_library(name: str, source: dict[str, Any], tree: Path) -> Component:
    texts = [path for path in sorted(tree.iterdir())
             if path.is_file() and re.match("COPY|LICEN[CS]E|NOTICE", path.name, re.IGNORECASE)]
    # The .dsc file holds the hashes of the others.
    files = dict(sorted(source["files"].items(), key=lambda file: not file[0].endswith(".dsc")))
    return Component(name, source["package"], source["version"], LIBRARIES[name].license,
                     [*texts, tree / "debian/copyright"], files, source["superseded_by"])


def gcc_runtime(paths: list[Path]) -> Component:
    """The compiler's runtime library is the only code that comes from a binary package."""
    binary = subprocess.check_output(["dpkg-query", "--search", paths[-1]], text=True).split(": ")[0]
    # A cross compiler's own source package holds only build rules; Built-Using names GCC's.
    origins = subprocess.check_output(
        ["dpkg-query", "--show", "--showformat=${Built-Using}, ${source:Package} (= ${source:Version})", binary],
        text=True)
    package, version = re.findall(r"(gcc\S*) \(= (\S+)\)", origins)[0]
    return Component("libgcc", package, version, "GPL-3.0-or-later WITH GCC-exception-3.1",
                     [Path("/usr/share/doc", binary.split(":")[0], "copyright")],
                     {path.name: sha256(path) for path in reversed(paths)})


def hashes(digest: str) -> list[dict[str, str]]:
    return [{"alg": "SHA-256", "content": digest}]


def describe(component: Component) -> dict[str, Any]:
    distro = "debian-" + platform.freedesktop_os_release().get("VERSION_ID", "sid")
    description = {
        "type": "library",
        "bom-ref": component.name,
        "supplier": {"name": "Debian"},
        "name": component.package,
        "version": component.version,
        "purl": f"pkg:deb/debian/{component.package}@{quote(component.version, safe=':')}?arch=source&distro={distro}",
        "licenses": [{"expression": component.license}],
        "hashes": hashes(next(iter(component.files.values()))),
        "components": [{"type": "file", "name": name, "hashes": hashes(digest)}
                       for name, digest in component.files.items()],
    }
    if component.superseded_by:
        description["properties"] = [{"name": "counterfoil:superseded-by", "value": component.superseded_by}]
    return description


def sbom(components: list[Component], program: Path, arch: str, version: str) -> dict[str, Any]:
    digest = sha256(program)
    built = time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH", time.time())))
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "serialNumber": uuid.uuid5(uuid.NAMESPACE_OID, digest).urn,
        "version": 1,
        "metadata": {
            "timestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ", built),
            "component": {
                "type": "application",
                "bom-ref": "counterfoil",
                "name": "counterfoil",
                "version": version,
                "purl": f"pkg:generic/counterfoil@{version}?arch={arch}",
                "licenses": [{"expression": "Apache-2.0"}],
                "hashes": hashes(digest),
            },
        },
        "components": [describe(component) for component in components],
        "dependencies": [{"ref": "counterfoil", "dependsOn": [component.name for component in components]}],
    }


def copy_licenses(components: list[Component], directory: Path) -> None:
    (directory / "common-licenses").mkdir(parents=True)
    for component in components:
        (directory / component.name).mkdir()
        for text in component.texts:
            name = "debian-copyright" if text.name == "copyright" else text.name
            shutil.copyfile(text, directory / component.name / name)
            # Debian's notices refer to the standard licences instead of quoting them.
            for common in re.findall(r"common-licenses/([\w.-]*\w)", text.read_text(errors="replace")):
                if (COMMON_LICENSES / common).exists():
                    shutil.copyfile(COMMON_LICENSES / common, directory / "common-licenses" / common)


def main() -> None:
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    top, arch, version, output = Path(sys.argv[1]).resolve(), sys.argv[2], sys.argv[3], Path(sys.argv[4])
    components = linked_components(top, arch)
    copy_licenses(components, output / "licenses")
    table = "\n".join(f"    {each.name:<14}{each.version:<24}{each.license}" for each in components)
    (output / "THIRD-PARTY.txt").write_text(NOTICE.format(version=version, table=table))
    document = sbom(components, top / arch / "counterfoil", arch, version)
    (output / "sbom.cdx.json").write_text(json.dumps(document, indent=2) + "\n")


if __name__ == "__main__":
    main()
