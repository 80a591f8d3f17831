name: Release

on:
  push:
    tags: ['v*']

permissions: {}

jobs:
  build:
    runs-on: ubuntu-24.04
    permissions:
      contents: read
    container:
      image: debian:12
      # The tests create namespaces and mount file systems in them.
      options: --init --shm-size=1g --privileged
    env:
      CC: clang-22 # Debian has no GCC 16
    timeout-minutes: 120
    steps:
      - name: Install what the actions need
        run: |
          apt-get update
          apt-get upgrade -y
          apt-get install -y --no-install-recommends ca-certificates git libatomic1 make
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Check that the tag names the version
        run: packaging/release/check-tag "$GITHUB_REF_NAME"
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
      - run: make release STRICT=1
      - run: make test-release
      - uses: actions/upload-artifact@v7
        with:
          name: dist
          path: build-release/dist/
          if-no-files-found: error

  # Only this job may write, and it runs no code of the repository.
  attach:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    timeout-minutes: 10
    env:
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: dist
      - run: sha256sum --check SHA256SUMS
      - name: Attach the files to the tag's release, or to a new draft
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release view "$GITHUB_REF_NAME" >/dev/null ||
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "$GITHUB_REF_NAME" \
              --notes 'See CHANGELOG.md for the changes, and docs/guide/installation.md for these files.'
          gh release upload "$GITHUB_REF_NAME" --clobber ./*
