#!/usr/bin/env bash
# Installs the package into a scratch project, from the tarball and from the git URL of the last commit, and balances the
# example there. Needs a build and the npm registry. `--tarball` leaves out the git URL, which takes a build of its own.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
scratch=$(mktemp -d)
# `timeout` has a process group of its own, which Ctrl-C does not reach.
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$scratch"' EXIT

# npm has no limit for a whole install, and can hang without a word. Only a hang gets another attempt.
install() {
  local source=$1 limit=3m attempt status
  [[ $source != git+* ]] || limit=10m
  for attempt in 1 2 3; do
    cd "$(mktemp -d "$scratch/project-XXXXXX")"
    echo '{ "private": true }' >package.json
    status=0
    timeout --signal KILL "$limit" npm install --ignore-scripts=false --prefer-offline --fetch-timeout 30000 \
      --no-audit --no-fund --loglevel error --logs-dir logs "$source" &
    wait $! || status=$?
    [ "$status" = 137 ] || return "$status"
    echo "attempt $attempt was killed, or did not end within $limit. The end of npm's log:" >&2
    tail -n 20 logs/* >&2 || true
  done
  return 1
}

tarball=$(npm pack "$root" --silent --ignore-scripts --pack-destination "$scratch" | tail -n 1)
sources=("$scratch/$tarball")
[ "${1:-}" = --tarball ] || sources+=("git+file://$root#$(git -C "$root" rev-parse HEAD)")
for source in "${sources[@]}"; do
  echo "installing $source"
  install "$source"
  node --input-type=module -e "await import('evenkeel/client')"
  node_modules/.bin/evenkeel dev --until-level --timeout 60s --port 0 | grep 'moves done 13, proven minimum 13'
done
