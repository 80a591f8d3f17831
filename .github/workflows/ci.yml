name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # The tests create namespaces and mount file systems in them.
      options: --init --shm-size=1g --privileged
    env:
      CC: clang-22 # Debian has no GCC 16
    timeout-minutes: 60
    steps:
      - name: Install what the actions need
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git libatomic1 make
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # the analyzer selects recently changed files, and upgrade tests build a release
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Allow user namespaces without root
        run: |
          setting=/proc/sys/kernel/apparmor_restrict_unprivileged_userns
          [ ! -e "$setting" ] || echo 0 >"$setting"
      - run: .ci/run
