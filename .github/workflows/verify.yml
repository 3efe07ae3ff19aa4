name: verify

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  verify:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        node: ["20.19", "22", "24"]
        stage: [quick, slow, long, checks, site, consumers]
        # This stage installs its pinned Node by itself, so it runs only once.
        include:
          - { node: "24", stage: node24 }
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      # Go's WebAssembly interface changes, so your-raft is tested with the oldest and the newest.
      - if: matrix.stage == 'slow' || matrix.stage == 'long'
        uses: actions/setup-go@v6
        with:
          go-version: ${{ matrix.node == '20.19' && '1.19' || 'stable' }}
          cache: false
      # As root, for namespaces and apt-get.
      - run: |
          sudo chown -R root .
          sudo env "PATH=$PATH" bash .ci/run ${{ matrix.stage }}

  other-systems:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    # The tests have never run on these systems, so a failure there doesn't block a release.
    continue-on-error: true
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "24"
          cache: npm
      # With CI=true, a test that is skipped because it needs Linux would count as a failure.
      - run: npm test
        env:
          CI: "false"
