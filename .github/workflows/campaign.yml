name: campaign

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version-file: .node-version
          cache: npm
      - run: npm run sim -- --all --time 10800 --limit 300 --remember
      # The tests replay these plans, so the branch fails until it has the fixes.
      - name: Keep the plans of the failing seeds
        if: failure()
        run: |
          git add tests/campaign/regressions
          git diff --cached --quiet && exit
          git -c user.name=campaign -c user.email=campaign@users.noreply.github.com \
            commit -m "Keep the failing plans of a scheduled campaign"
          git push origin "HEAD:refs/heads/failing-seeds/$GITHUB_RUN_ID-$GITHUB_RUN_ATTEMPT"

  bugs:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version-file: .node-version
          cache: npm
      - run: npm run sim -- --bugs

  # This job is not part of the workflow verify, whose result must depend on the commit alone.
  newest-node:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: latest
      - run: |
          sudo chown -R root .
          sudo env "PATH=$PATH" npm run consumers -- runtimes
