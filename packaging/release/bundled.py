"""The libraries that are linked into the static program. `libraries` holds their build recipes."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Library:
    binary_package: str  # identifies the source package, whose name can change with Debian's release
    license: str  # the SPDX expression that covers the linked code
    archives: tuple[str, ...]  # in the sysroot, without "lib" and ".a"


LIBRARIES = {
    "musl": Library("musl-dev", "MIT", ("c",)),
    "openssl": Library("libssl-dev", "Apache-2.0", ("crypto", "ssl")),
    "curl": Library("libcurl4-openssl-dev", "curl", ("curl",)),
    "libpq": Library("libpq-dev", "PostgreSQL", ("pq", "pgcommon_shlib", "pgport_shlib")),
    "sqlite": Library("libsqlite3-dev", "blessing", ("sqlite3",)),
    "libsodium": Library("libsodium-dev", "ISC", ("sodium",)),
    "libuv": Library("libuv1-dev", "MIT", ("uv",)),
    "pcre2": Library("libpcre2-dev", "BSD-3-Clause WITH PCRE2-exception", ("pcre2-32",)),
    "zlib": Library("zlib1g-dev", "Zlib", ("z",)),
    "libyaml": Library("libyaml-dev", "MIT", ("yaml",)),
    "libunistring": Library("libunistring-dev", "LGPL-3.0-or-later", ("unistring",)),
}
