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
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .node-version
          cache: npm
      - run: npm run sim -- --all --time 10800 --limit 300 --remember
      # The tests replay these lists, so the branch fails until its seeds are fixed.
      - name: Keep the failing seeds
        if: failure()
        run: |
          git add tests/campaign/*seeds.txt
          git diff --cached --quiet && exit
          git -c user.name=campaign -c user.email=campaign@users.noreply.github.com \
            commit -m "Keep the failing seeds of a scheduled campaign"
          git push origin "HEAD:refs/heads/failing-seeds/$GITHUB_RUN_ID-$GITHUB_RUN_ATTEMPT"

  bugs:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .node-version
          cache: npm
      - run: npm run sim -- --bugs
