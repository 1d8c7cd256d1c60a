#!/usr/bin/env bash
# Installs the package into a scratch project, from the tarball and from the git URL of the last commit, and levels the
# example there. Needs a build and the npm registry. `--tarball` leaves out the git URL, which takes a build of its own.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

tarball=$(npm pack "$root" --silent --ignore-scripts --pack-destination "$scratch" | tail -n 1)
sources=("$scratch/$tarball")
[ "${1:-}" = --tarball ] || sources+=("git+file://$root#$(git -C "$root" rev-parse HEAD)")
for source in "${sources[@]}"; do
  echo "installing $source"
  cd "$(mktemp -d "$scratch/project-XXXXXX")"
  echo '{ "private": true }' >package.json
  npm install --ignore-scripts=false --prefer-offline --no-audit --no-fund --loglevel error "$source"
  node --input-type=module -e "await import('evenkeel/client')"
  node_modules/.bin/evenkeel dev --until-level --timeout 60s --port 0 | grep 'moves done 13, proven minimum 13'
done
