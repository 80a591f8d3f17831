name: Everything

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  everything:
    strategy:
      fail-fast: false
      matrix:
        command:
          - .ci/run --all # includes new simulator seeds, which it prints
          - make release test-release
          - make check-debian
          - make test-kubernetes
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # The tests create namespaces and mount file systems in them.
      options: --init --shm-size=1g --privileged
    env:
      CC: clang-22 # Debian has no GCC 16
    timeout-minutes: 360
    steps:
      - name: Install what the actions need
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git libatomic1 make
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # the upgrade tests build an earlier release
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
      - run: ${{ matrix.command }}
