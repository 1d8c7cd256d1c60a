#!/bin/sh
# Runs the plan. Each batch is reassigned, verified, and then elected.
#
#   sh run.sh HOST:PORT        runs every step
#   sh run.sh HOST:PORT STEP   runs one, such as 1
#
# KAFKA_BIN       the directory of Kafka's tools (2.6 or later), if they are not on the PATH
# COMMAND_CONFIG  a properties file for the admin client, as for TLS or SASL
# THROTTLE        bytes a second that each broker may spend on copies
# POLL_SECONDS    the pause between two runs of --verify
set -eu
server=${1:?give the bootstrap server as HOST:PORT}
only=${2:-}
bin=${KAFKA_BIN:+$KAFKA_BIN/}
config=${COMMAND_CONFIG:-}
throttle=${THROTTLE:-20000000}
pause=${POLL_SECONDS:-5}
plan=$(dirname -- "$0")
current=

# Apache Kafka's tools end in .sh, and Confluent's do not.
tool() {
  name=$bin$1
  shift
  if command -v "$name.sh" >/dev/null 2>&1; then name=$name.sh; fi
  "$name" --bootstrap-server "$server" "$@"
}

need() {
  if command -v "$bin$1.sh" >/dev/null 2>&1 || command -v "$bin$1" >/dev/null 2>&1; then return; fi
  echo "cannot find $bin$1: set KAFKA_BIN to the directory of Kafka's tools. Nothing was changed." >&2
  exit 127
}

reassign() {
  file=$1
  shift
  if [ -n "$config" ]; then set -- "$@" --command-config "$config"; fi
  tool kafka-reassign-partitions --reassignment-json-file "$plan/$file" "$@"
}

# verify FILE N: waits until all N partitions have arrived. The last --verify also removes the throttle.
verify() {
  misses=0
  while :; do
    report=$(reassign "$1" --verify) || report="--verify failed: $report"
    arrived=$(printf '%s\n' "$report" | grep -c '^Reassignment of partition .* is complete') || true
    echo "$arrived of $2 partitions have arrived"
    if [ "$arrived" -eq "$2" ]; then break; fi
    case $report in
      *'still in progress'*) misses=0 ;;
      *) misses=$((misses + 1)) ;;
    esac
    # A broker may learn of the change a moment late.
    if [ "$misses" -ge 5 ]; then
      printf '%s\n' "$report" >&2
      return 1
    fi
    sleep "$pause"
  done
  case $report in
    *'Clearing broker-level throttles'*) ;;
    *) echo "warning: another reassignment runs, so throttles stay. Run --verify with $1 once it has ended" >&2 ;;
  esac
}

# A new order of replicas moves no leader. An election does.
elect() {
  set -- --election-type preferred --path-to-json-file "$plan/$1"
  if [ -n "$config" ]; then set -- "$@" --admin.config "$config"; fi
  tries=1
  until tool kafka-leader-election "$@"; do
    if [ "$tries" -ge 3 ]; then return 1; fi
    tries=$((tries + 1))
    sleep "$pause"
  done
}

step() {
  if [ -n "$only" ] && [ "$only" != "$1" ]; then return 1; fi
  current=$1
  echo "== $2"
}

stopped() {
  if [ -z "$current" ]; then return; fi
  echo "stopped in step $current. Kafka goes on with a reassignment that has started, and keeps its throttle." >&2
  echo "Run this script again once kafka-reassign-partitions --list shows none: finished steps change nothing." >&2
}

need kafka-reassign-partitions
need kafka-leader-election
trap stopped EXIT
trap 'exit 130' INT TERM

if step 1 'batch 1 of 1: 1 partition, 1 copy'; then
  reassign batch-001.json --execute --throttle "$throttle"
  verify batch-001.json 1
  elect batch-001-elect.json
fi

if [ -z "$current" ]; then
  echo "there is no step $only" >&2
  exit 2
fi
current=
echo done
