#!/usr/bin/env bash
# Publishes the packages of a release's folder to a registry on loopback. Then it installs them by name with npm, pnpm and
# Yarn, each in an empty folder, and does the first task of three guides.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$here/../..
release=$(cd "$1" && pwd)
scratch=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$scratch"' EXIT

npm ci --prefix "$here" --ignore-scripts --no-audit --no-fund --loglevel error
PATH=$here/node_modules/.bin:$PATH
port=$(node -e 'const s = net.createServer().listen(0, "127.0.0.1", () => { console.log(String(s.address().port)); s.close(); })')
registry=http://127.0.0.1:$port/

# Our own names have no uplink, so that a package of somebody else can never stand in for them.
cat >"$scratch/verdaccio.yaml" <<END
storage: $scratch/storage
max_body_size: 100mb
web: { enable: false }
log: { type: stdout, format: pretty, level: error }
uplinks:
  usual: { url: '$(npm config get registry)', timeout: 60s }
packages:
  'evenkeel': { access: \$all, publish: \$all }
  '@evenkeel/*': { access: \$all, publish: \$all }
  '**': { access: \$all, proxy: usual }
END
verdaccio --config "$scratch/verdaccio.yaml" --listen "127.0.0.1:$port" &
curl --silent --fail --retry 60 --retry-delay 1 --retry-connrefused --noproxy '*' --output /dev/null "$registry-/ping"

# npm publishes only with a token, although this registry asks for none. The caches are new, so they know no older package.
printf 'registry=%s\n//127.0.0.1:%s/:_authToken=none\n' "$registry" "$port" >"$scratch/npmrc"
export npm_config_userconfig=$scratch/npmrc npm_config_registry=$registry npm_config_cache=$scratch/npm YARN_REGISTRY=$registry
export npm_config_audit=false npm_config_fund=false npm_config_loglevel=error
# `pnpm exec` checks the install again, so it needs the same settings as `pnpm add`. Our packages are only seconds old.
export pnpm_config_registry=$registry pnpm_config_store_dir=$scratch/pnpm pnpm_config_minimum_release_age=0
unset ACTIONS_ID_TOKEN_REQUEST_URL NPM_CONFIG_REGISTRY

publish() { node "$root/scripts/publish/main.ts" push "$release" npm; }
publish
[ "$(publish | grep -c 'was already published')" = 2 ]

in_empty_folder() {
  echo "== $1"
  cd "$(mktemp -d "$scratch/project-XXXXXX")"
}
balances() { "$@" evenkeel dev --until-level --timeout 60s --port 0 | grep 'moves done 13, proven minimum 13'; }

in_empty_folder 'npx, without an install'
balances npx --yes

for manager in npm pnpm yarn; do
  in_empty_folder "$manager"
  echo '{ "private": true }' >package.json
  case $manager in
    npm) add=(npm install) run=(npx) ;;
    pnpm) add=(pnpm add --reporter silent) run=(pnpm exec) ;;
    yarn) add=(yarn add --silent --registry "$registry" --cache-folder "$scratch/yarn") run=(yarn --silent) ;;
  esac
  timeout 5m "${add[@]}" --ignore-scripts @evenkeel/client
  timeout 5m "${add[@]}" --ignore-scripts -D evenkeel
  balances "${run[@]}"
  timeout 2m node "$root/scripts/client-package/run-counter.mjs"
  "${run[@]}" evenkeel security init --dir secrets --members n1=127.0.0.1 >/dev/null
  cp node_modules/evenkeel/examples/kafka/* .
  "${run[@]}" evenkeel kafka plan --topics topics.txt --brokers brokers.txt --remove 4 --out plan | grep 'new copies:'
  if [ "$manager" = npm ]; then
    npm prune --omit=dev --ignore-scripts
    [ ! -e node_modules/evenkeel ] || { echo 'a production install of the client must not have the command' >&2; exit 1; }
  fi
done
