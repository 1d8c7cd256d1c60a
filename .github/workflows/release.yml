# Publishes the release of a tag. docs/internals/releasing.md says what the repository needs for that.
# After a failure, choose "Re-run failed jobs": those use the same files, and skip what is published already.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions: {}

concurrency: release

jobs:
  # The only job that runs the code of dependencies. It can write nowhere.
  pack:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          # The test of a rolling upgrade builds the last release from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends tmux zsh fish prometheus python3-websockets postgresql pgbouncer redis-server
      # From Ubuntu 26.04 on, this package is called qemu-user-binfmt.
      - name: Let Docker build and run the image for linux/arm64
        run: sudo apt-get install -y --no-install-recommends qemu-user-static
      - run: bash .ci/run
      - run: node scripts/publish/main.ts pack release
      - run: npm run check:install -- --release release
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: release/
          retention-days: 30

  npm:
    needs: pack
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      # npm trusts this workflow by its identity, so it needs no token. That also signs the provenance.
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          registry-url: https://registry.npmjs.org
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - run: node scripts/publish/main.ts push release npm

  containers:
    needs: npm
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - run: node scripts/publish/main.ts push release image chart

  # The site tells readers to install by name, so it waits until that works.
  site:
    needs: containers
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment: github-pages
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - uses: actions/upload-pages-artifact@v5
        with:
          name: site-${{ github.run_attempt }}
          path: release/site
      - uses: actions/deploy-pages@v5
        with:
          artifact_name: site-${{ github.run_attempt }}

  notes:
    needs: containers
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - run: node scripts/publish/main.ts push release notes
        env:
          GH_TOKEN: ${{ github.token }}
