# Runs the checks of .ci/run side by side, without -short and with all seeds, and adds race-nodes, the source scanners and the fuzz targets.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  make:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      COORDD_ARTIFACTS: /tmp/artifacts
    defaults:
      run:
        shell: bash # sets pipefail
    strategy:
      fail-fast: false
      matrix:
        target: [check, lint-web, lint-python, vuln, vuln-binary, test, test-unit, test-processes, test-clients, test-simulation, race, race-nodes, fuzz-short]
    steps:
      - run: mkdir "$COORDD_ARTIFACTS"
      - uses: actions/checkout@v4.2.2
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v5.5.0
        with:
          go-version-file: go.mod
      - uses: actions/setup-node@v4.4.0
        with:
          node-version: 22.20.0
      # make test-deps installs Redis, Valkey, Python and the deployment tools with micromamba.
      - if: startsWith(matrix.target, 'test-') || matrix.target == 'lint-python'
        uses: mamba-org/setup-micromamba@v2.0.5
        with:
          micromamba-version: 2.9.0-0
      # Installing Debian's packages, and the FUSE mounts of the disk fault tests, need root.
      - if: startsWith(matrix.target, 'test-')
        run: sudo env "PATH=$PATH" "COORDD_ARTIFACTS=$COORDD_ARTIFACTS" make ${{ matrix.target }} 2>&1 | tee "$COORDD_ARTIFACTS/${{ matrix.target }}.log"
      - if: ${{ !startsWith(matrix.target, 'test-') }}
        run: make ${{ matrix.target }} 2>&1 | tee "$COORDD_ARTIFACTS/${{ matrix.target }}.log"
      # Directories are named after tests, and upload-artifact refuses some characters in paths.
      - if: failure() || cancelled()
        run: sudo tar -czf artifacts.tar.gz -C "$COORDD_ARTIFACTS" .
      - if: failure() || cancelled()
        uses: actions/upload-artifact@v4.6.2
        with:
          name: ${{ matrix.target }}-${{ github.run_attempt }}
          path: artifacts.tar.gz
