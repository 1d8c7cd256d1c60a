name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      # One red part must not hide the results of the others.
      fail-fast: false
      matrix:
        part: [units, simulator, planted, cluster, services, upgrades]
    steps:
      - uses: actions/checkout@v6
        with:
          # The rolling upgrades build every earlier release from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      # The nightly suite fails without these programs. The runner's image has the others, such as Chrome and jq.
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends tmux zsh fish nginx haproxy gunicorn uvicorn prometheus python3-websockets postgresql pgbouncer redis-server
      - run: npm ci
      - run: npm run test:nightly -- ${{ matrix.part }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: report-${{ matrix.part }}
          path: reports/
