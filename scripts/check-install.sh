#!/usr/bin/env bash
# Installs the package into a scratch project, from the tarball and from the git URL of the last commit, and balances the
# example there. Then it installs the client alone, and runs its README's counter. Last, it installs both by name from a
# registry on loopback. It needs a build and the npm registry.
# `--tarball` leaves out the git URL and the registry. `--release FOLDER` checks only the packages of that folder, by name.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
[ "${1:-}" != --release ] || exec bash "$root/scripts/registry/check.sh" "$2"
scratch=$(mktemp -d)
# `timeout` has a process group of its own, which Ctrl-C does not reach.
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$scratch"' EXIT

# npm has no limit for a whole install, and can hang without a word. Only a hang gets another attempt.
install() {
  local source=$1 ignore_scripts=${2:-false} limit=3m attempt status
  [[ $source != git+* ]] || limit=10m
  for attempt in 1 2 3; do
    cd "$(mktemp -d "$scratch/project-XXXXXX")"
    echo '{ "private": true }' >package.json
    status=0
    timeout --signal KILL "$limit" npm install --ignore-scripts="$ignore_scripts" --prefer-offline --fetch-timeout 30000 \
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

client=$(npm pack "$root/dist/client" --silent --pack-destination "$scratch" | tail -n 1)
echo "installing $scratch/$client"
install "$scratch/$client" true
kib=$(du -sk node_modules | cut -f 1)
echo "the client takes $kib KiB with its dependencies"
if ((kib * 1024 > 5000000)); then
  echo 'that is more than 5 MB' >&2
  exit 1
fi
if grep hasInstallScript package-lock.json || find node_modules -name '*.node' | grep .; then
  echo 'the client must need no install script and no native code' >&2
  exit 1
fi
timeout 2m node "$root/scripts/client-package/run-counter.mjs" &
wait $!

[ "${1:-}" != --tarball ] || exit 0

echo "installing ${sources[1]} globally"
npm_config_prefix=$scratch/global timeout 10m npm install --global --install-links --ignore-scripts=false --no-audit --no-fund \
  --loglevel error "${sources[1]}"
"$scratch/global/bin/evenkeel" --version

cd "$root"
GITHUB_SERVER_URL=https://example.org GITHUB_REPOSITORY=owner/evenkeel npm run --silent publish:release -- pack "$scratch/release" npm
bash scripts/registry/check.sh "$scratch/release"
