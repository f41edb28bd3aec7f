# Runs the checks of .ci/run side by side, and the fuzz targets.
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
    strategy:
      fail-fast: false
      matrix:
        target: [check, lint-web, lint-python, vuln, test-all, race, fuzz-short]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: actions/setup-node@v4
        with:
          node-version: 22
      # make test-deps installs Redis, Valkey, Python and the deployment tools with micromamba.
      - if: matrix.target == 'test-all' || matrix.target == 'lint-python'
        uses: mamba-org/setup-micromamba@v2
      # The disk fault tests mount a FUSE file system, which needs root.
      - if: matrix.target == 'test-all'
        run: sudo env "PATH=$PATH" make test-all
      - if: matrix.target != 'test-all'
        run: make ${{ matrix.target }}
