#!/usr/bin/env bash
# Runs the named npm scripts in turn, even after one has failed. Ends with the result and time of each.
set -uo pipefail
trap 'exit 130' INT

status=0
report=('seconds  result  part')

for part in "$@"; do
  began=$SECONDS result=passed
  npm run "$part" || { status=1 result=FAILED; }
  report+=("$(printf '%7d  %s  %s' $((SECONDS - began)) "$result" "$part")")
done

printf '%s\n' '' "${report[@]}"
exit "$status"
