#!/usr/bin/python3
"""Package the static program for npm, for Python and as an OCI image.

Usage: packages.py STAGE_ROOT DIST

Packages each of STAGE_ROOT/x86_64 and STAGE_ROOT/aarch64 that exists. Each holds bin/counterfoil
and, in share/doc/counterfoil, the licences and the SBOM. The same input gives the same bytes.
SOURCE_DATE_EPOCH sets the files' times.
"""

import argparse
import base64
import csv
import gzip
import hashlib
import io
import json
import os
import re
import subprocess
import sys
import tarfile
import time
import tomllib
import zipfile
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
NAME = "counterfoil"
ZIP_EPOCH = 315532800  # 1980, the earliest time in a ZIP file
EPOCH = max(int(os.environ.get("SOURCE_DATE_EPOCH") or 0), ZIP_EPOCH)
USER = 990  # as in the Dockerfile, so that both images can use one volume
DATA = "/var/lib/counterfoil"


@dataclass(frozen=True)
class Architecture:
    name: str
    elf_machine: int
    npm: str
    oci: str


ARCHITECTURES = [Architecture("x86_64", 62, "x64", "amd64"), Architecture("aarch64", 183, "arm64", "arm64")]


@dataclass(frozen=True)
class Entry:
    content: bytes | None  # None: a directory
    mode: int = 0o644
    owner: int = 0


Tree = dict[str, Entry]


@dataclass(frozen=True)
class Stage:
    architecture: Architecture
    program: Entry
    notices: Tree  # the licences and the SBOM


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("stage_root", type=Path)
    parser.add_argument("dist", type=Path)
    options = parser.parse_args()
    stages = [read_stage(options.stage_root / each.name, each)
              for each in ARCHITECTURES if (options.stage_root / each.name).is_dir()]
    if not stages:
        sys.exit(f"packages: {options.stage_root} has no directory x86_64 or aarch64")
    manifest = json.loads((ROOT / "bindings/npm/package.json").read_text())
    project = tomllib.loads((ROOT / "bindings/python/pyproject.toml").read_text())["project"]
    [version] = re.findall(r"^\s*version *: *'(.+?)'", (ROOT / "meson.build").read_text(), re.M)[:1]
    if not version == manifest["version"] == project["version"]:
        sys.exit(f"packages: give bindings/npm/package.json and bindings/python/pyproject.toml the version {version}")

    files = [npm_package(manifest)]
    for stage in stages:
        files += [npm_platform_package(stage, version), wheel(stage, project), image(stage, version)]
    options.dist.mkdir(parents=True, exist_ok=True)
    for name, content in files:
        (options.dist / name).write_bytes(content)


def read_stage(directory: Path, architecture: Architecture) -> Stage:
    path, documents = directory / "bin" / NAME, directory / "share/doc" / NAME
    program = path.read_bytes() if path.is_file() else b""
    if program[:4] != b"\x7fELF" or int.from_bytes(program[18:20], "little") != architecture.elf_machine:
        sys.exit(f"packages: {path} is not a program for {architecture.name}")
    notices = read_tree(documents, "**/*")
    if "LICENSE" not in notices or not any(map(is_sbom, notices)):
        sys.exit(f"packages: {documents} needs LICENSE and an SBOM")
    return Stage(architecture, Entry(program, 0o755), notices)


def is_sbom(name: str) -> bool:
    return name.endswith(".json")


def npm_package(manifest: dict[str, Any]) -> tuple[str, bytes]:
    """The client library and the launcher.

    Only this package names the platform packages. In the repository's own manifests, they would make
    each install from a git URL look those names up in a public registry.
    """
    version, launcher = manifest["version"], f"bin/{NAME}.cjs"
    tree = read_tree(ROOT / "bindings/npm", "LICENSE", "README.md", *manifest["files"],
                     *(f"{name}/**/*" for name in manifest["files"]))
    tree[launcher] = Entry(Path(__file__).with_name("launcher.cjs").read_bytes(), 0o755)
    return npm_tarball(tree, {
        **manifest,
        "files": [*manifest["files"], "bin"],
        "bin": {NAME: launcher},
        "optionalDependencies": {f"{NAME}-linux-{each.npm}": version for each in ARCHITECTURES},
    })


def npm_platform_package(stage: Stage, version: str) -> tuple[str, bytes]:
    return npm_tarball({**stage.notices, f"bin/{NAME}": stage.program}, {
        "name": f"{NAME}-linux-{stage.architecture.npm}",
        "version": version,
        "description": f"The Counterfoil program for Linux on {stage.architecture.npm}, with its libraries' licences",
        "license": "Apache-2.0",
        "os": ["linux"],
        "cpu": [stage.architecture.npm],
        "preferUnplugged": True,  # Yarn would keep the program in a ZIP file
    })


def npm_tarball(tree: Tree, manifest: dict[str, Any]) -> tuple[str, bytes]:
    content = tar(under("package", {**tree, "package.json": Entry(to_json(manifest))}))
    return f"{manifest['name']}-{manifest['version']}.tgz", gzip.compress(content, 6, mtime=0)


def wheel(stage: Stage, project: dict[str, Any]) -> tuple[str, bytes]:
    """The client library, and the program as a script. A static program suits glibc and musl alike."""
    base = f"{NAME}-{project['version']}"
    info = f"{base}.dist-info"
    platforms = [f"{tag}_{stage.architecture.name}" for tag in ("manylinux2014", "manylinux_2_17", "musllinux_1_1")]
    metadata = [
        "Metadata-Version: 2.1", f"Name: {NAME}", f"Version: {project['version']}",
        f"Summary: {project['description']}", f"License: {project['license']['text']}",
        *(f"Classifier: {each}" for each in project["classifiers"]),
        f"Requires-Python: {project['requires-python']}", "Description-Content-Type: text/markdown",
        "", (ROOT / "bindings/python" / project["readme"]).read_text(),
    ]
    description = ["Wheel-Version: 1.0", f"Generator: {NAME}", "Root-Is-Purelib: false",
                   *(f"Tag: py3-none-{each}" for each in platforms), ""]
    tree = {
        **read_tree(ROOT / "bindings/python", f"{NAME}/**/*.py", f"{NAME}/py.typed"),
        f"{base}.data/scripts/{NAME}": stage.program,
        **{f"{info}/{'sboms' if is_sbom(name) else 'licenses'}/{name}": entry for name, entry in stage.notices.items()},
        f"{info}/METADATA": Entry("\n".join(metadata).encode()),
        f"{info}/WHEEL": Entry("\n".join(description).encode()),
    }
    tree[f"{info}/RECORD"] = record(tree, f"{info}/RECORD")
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        for name, entry in tree.items():
            member = zipfile.ZipInfo(name, time.gmtime(EPOCH)[:6])
            member.external_attr = (0o100000 | entry.mode) << 16
            archive.writestr(member, entry.content or b"", zipfile.ZIP_DEFLATED)
    return f"{base}-py3-none-{'.'.join(platforms)}.whl", out.getvalue()


def record(tree: Tree, own_name: str) -> Entry:
    out = io.StringIO()
    writer = csv.writer(out, lineterminator="\n")
    for name, entry in tree.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(entry.content or b"").digest()).rstrip(b"=")
        writer.writerow([name, f"sha256={digest.decode()}", len(entry.content or b"")])
    writer.writerow([own_name, "", ""])
    return Entry(out.getvalue().encode())


def image(stage: Stage, version: str) -> tuple[str, bytes]:
    """An OCI archive. With manifest.json, `docker load` reads it too."""
    tree: Tree = {}

    def add_blob(media_type: str, content: bytes) -> dict[str, Any]:
        tree[f"blobs/sha256/{sha256(content)}"] = Entry(content)
        return {"mediaType": f"application/vnd.oci.image.{media_type}", "digest": f"sha256:{sha256(content)}",
                "size": len(content)}

    # No client asks a public registry for a name on localhost.
    reference = f"localhost/{NAME}:{version}"
    platform = {"architecture": stage.architecture.oci, "os": "linux"}
    files = tar(with_parents(image_files(stage)))
    layer = add_blob("layer.v1.tar+gzip", gzip.compress(files, 6, mtime=0))
    config = add_blob("config.v1+json", to_json({
        **platform,
        "created": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(EPOCH)),
        "config": {
            "User": f"{USER}:{USER}",
            "Env": ["PATH=/usr/bin", f"HOME={DATA}", f"COUNTERFOIL_DATA={DATA}"],
            "WorkingDir": DATA,
            "Volumes": {DATA: {}},
            "ExposedPorts": {"8080/tcp": {}},
            "Entrypoint": [f"/usr/bin/{NAME}"],
            "Cmd": ["serve", "--config", "/etc/counterfoil/gate.yaml", "--listen", "0.0.0.0:8080", "--data", DATA],
            "Labels": {"org.opencontainers.image.title": "Counterfoil", "org.opencontainers.image.version": version},
        },
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{sha256(files)}"]},
    }))
    manifest = add_blob("manifest.v1+json", to_json({
        "schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
        "config": config, "layers": [layer],
    }))
    names = {"org.opencontainers.image.ref.name": reference, "io.containerd.image.name": reference}
    config_path, layer_path = ("blobs/" + each["digest"].replace(":", "/") for each in (config, layer))
    tree["oci-layout"] = Entry(to_json({"imageLayoutVersion": "1.0.0"}))
    tree["index.json"] = Entry(to_json({
        "schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json",
        "manifests": [{**manifest, "platform": platform, "annotations": names}],
    }))
    tree["manifest.json"] = Entry(to_json([{"Config": config_path, "RepoTags": [reference], "Layers": [layer_path]}]))
    return f"{NAME}-{version}-linux-{stage.architecture.name}.oci.tar", tar(with_parents(tree))


def image_files(stage: Stage) -> Tree:
    """The roots are those of Debian's package. This machine's bundle may also hold private ones."""
    def query(*options: str) -> str:
        return subprocess.run(["dpkg-query", *options, "ca-certificates"], check=True, stdout=subprocess.PIPE,
                              text=True).stdout

    roots = [Path(line) for line in sorted(query("--listfiles").splitlines())
             if re.fullmatch(r"/usr/share/ca-certificates/.+\.crt", line)]
    licence = Path("/usr/share/doc/ca-certificates/copyright")
    if not roots or not licence.is_file():
        sys.exit("packages: the image needs the files of Debian's ca-certificates; reinstall that package")
    version = query("--show", "--showformat=${Version}")
    sbom = {"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "components": [{
        "type": "data", "name": "ca-certificates", "version": version, "licenses": [{"license": {"id": "MPL-2.0"}}],
        "purl": f"pkg:deb/debian/ca-certificates@{version.replace('+', '%2B')}",
    }]}
    return {
        f"usr/bin/{NAME}": stage.program,
        "etc/ssl/certs/ca-certificates.crt": Entry(b"".join(root.read_bytes().rstrip() + b"\n" for root in roots)),
        **under(f"usr/share/doc/{NAME}", stage.notices),
        "usr/share/doc/ca-certificates/copyright": Entry(licence.read_bytes()),
        "usr/share/doc/ca-certificates/sbom.cdx.json": Entry(to_json(sbom)),
        "tmp": Entry(None, 0o1777),
        DATA[1:]: Entry(None, 0o700, USER),
    }


def read_tree(directory: Path, *patterns: str) -> Tree:
    paths = sorted(path for pattern in patterns for path in directory.glob(pattern) if path.is_file())
    return {path.relative_to(directory).as_posix(): Entry(path.read_bytes()) for path in paths}


def under(directory: str, tree: Tree) -> Tree:
    return {f"{directory}/{name}": entry for name, entry in tree.items()}


def with_parents(tree: Tree) -> Tree:
    return {str(parent): Entry(None, 0o755) for name in tree for parent in PurePosixPath(name).parents[:-1]} | tree


def tar(tree: Tree) -> bytes:
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for name, entry in sorted(tree.items()):
            member = tarfile.TarInfo(name)
            member.type = tarfile.DIRTYPE if entry.content is None else tarfile.REGTYPE
            member.size, member.mode, member.mtime = len(entry.content or b""), entry.mode, EPOCH
            member.uid = member.gid = entry.owner
            archive.addfile(member, io.BytesIO(entry.content or b""))
    return out.getvalue()


def to_json(value: object) -> bytes:
    return json.dumps(value, indent=2).encode() + b"\n"


def sha256(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


if __name__ == "__main__":
    main()
