name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          # The test of a rolling upgrade builds the last release from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - uses: actions/cache@v5
        with:
          path: .releases
          key: releases-${{ hashFiles('tests/support/fixtures.ts', 'package-lock.json') }}
      # Tests that need these programs are skipped without them.
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends tmux zsh fish prometheus
      - run: bash .ci/run

  newest-node:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          # A new major version is tested as soon as it is out.
          node-version: latest
          check-latest: true
          cache: npm
      - run: npm ci
      - run: npm test
      - run: npm start -- --until-level --timeout 60s --port 0

  coverage:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run coverage

  docs:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run docs
      - run: npm run site:build

  # The steps of a release that need no tag, so that they do not first fail after a tag is pushed.
  pack:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: node scripts/publish/main.ts pack release npm chart image site
      - run: npm run check:install -- --release release

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    env:
      COMPOSE_PROFILES: brokers,monitoring
    steps:
      - uses: actions/checkout@v6
      - run: docker compose up --detach --wait
      - name: The cluster becomes healthy
        run: docker compose run --rm -T cli cluster health --wait-timeout 2m
      - name: The console is served
        run: |
          docker compose cp init:/etc/evenkeel/ca.crt .
          curl -fsS --cacert ca.crt -H 'accept: text/html' https://localhost:7401/ | grep '<script'
      - name: Grafana has the dashboard, and sees three nodes through Prometheus
        timeout-minutes: 3
        run: |
          get() { curl -fsS "http://127.0.0.1:3000/api/$1"; }
          until get dashboards/uid/evenkeel | grep -q '"panels"'; do sleep 2; done
          until get 'datasources/proxy/uid/prometheus/api/v1/query?query=sum(up)' | grep -q '"3"'; do sleep 2; done
      - name: The heap follows the memory limit
        run: docker run --rm --memory 1g --entrypoint node evenkeel -e 'assert(v8.getHeapStatistics().heap_size_limit < 2 ** 30)'
      - name: Warn if a newer Node is out
        run: |
          ours=$(docker run --rm --entrypoint node evenkeel --version)
          latest=$(docker run --rm node:26-bookworm-slim node --version)
          [ "$ours" = "$latest" ] || echo "::warning file=Dockerfile::The image has Node $ours, but $latest is out"
      - if: failure()
        run: docker compose logs

  deploy:
    # Later images have no conda.
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends buildah debian-archive-keyring debootstrap prometheus
      - run: >-
          conda create --yes --prefix /tmp/tools --override-channels --channel conda-forge
          actionlint docker-compose etcd kubernetes-client kubernetes-helm kubernetes-server shellcheck
      - run: npm ci
      # The build of the image and the stand-ins for containers need root.
      - run: sudo env "PATH=/tmp/tools/bin:$PATH" npm run check:deploy
