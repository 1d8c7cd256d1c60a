#!/usr/bin/env bash
# Restores a Helm release of evenkeel from a file of its backup job. docs/guides/kubernetes.md explains the steps.
set -euo pipefail

usage() {
  cat << 'TEXT'
usage: restore.sh RELEASE [--namespace NAME] [--file NAME] [--unsaved POD] [--timeout DURATION] [--yes]

Verifies a backup, and saves the state of the nodes that still run.
With --yes, it then replaces the volumes of all nodes with that backup.

  --namespace  the namespace of the release (that of your context)
  --file       a file in the folder of the backups (the newest)
  --unsaved    go on although the state of this pod cannot be saved; repeatable
  --timeout    the time limit of each step, such as 90s or 10m (10m)
TEXT
}

fail() {
  echo "error: $1" >&2
  exit "${2:-1}"
}

chart=$(dirname "$0")/../helm/evenkeel
release='' namespace='' file='' unsaved='' timeout=10m confirmed=false
while (($# > 0)); do
  case $1 in
    --*=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" && continue ;;
    -n | --namespace) namespace=${2:?--namespace needs a value} && shift ;;
    --file) file=${2:?--file needs a value} && shift ;;
    --unsaved) unsaved+="${unsaved:+ }${2:?--unsaved needs a value}" && shift ;;
    --timeout) timeout=${2:?--timeout needs a value} && shift ;;
    -y | --yes) confirmed=true ;;
    -h | --help) usage && exit ;;
    -*) fail "unknown option $1: see --help" 2 ;;
    *) [[ -z $release ]] || fail "give one release, and a backup as --file $1" 2; release=$1 ;;
  esac
  shift
done
[[ -n $release ]] || fail 'name the Helm release: see --help' 2
[[ $timeout =~ ^([1-9][0-9]*)([sm])$ ]] || fail "--timeout is $timeout: write it like 90s or 10m" 2
seconds=${BASH_REMATCH[1]}
[[ ${BASH_REMATCH[2]} == s ]] || seconds=$((seconds * 60))

helm() { command helm ${namespace:+--namespace "$namespace"} "$@"; }
kubectl() { command kubectl ${namespace:+--namespace "$namespace"} "$@"; }
labels=app.kubernetes.io/name=evenkeel,app.kubernetes.io/instance=$release

# Prints the objects of a step, with the values of the release. Only `--all` has the image of a published chart, and only the
# given values have the nulls that remove a default.
render() {
  local all given
  all=$(helm get values "$release" --all --output yaml) && given=$(helm get values "$release" --output yaml) || return
  helm template "$release" "$chart" --values <(echo "$all") --values <(echo "$given") \
    --show-only templates/restore.yaml --set "restore.step=$1" --set-literal "restore.file=$file" \
    --set-literal "restore.unsaved=$unsaved" --set-literal "restore.running=$running"
}

# Runs the job of a step, and keeps its log in `log`. A job that fails stays for you to look at.
run_job() {
  local job=job/$name-restore-$1 end=$((SECONDS + seconds)) conditions=''
  render "$1" | kubectl create --filename -
  until [[ $conditions =~ Complete|Failed ]] || ((SECONDS > end)); do
    sleep 1
    conditions=$(kubectl get "$job" --output 'jsonpath={.status.conditions[?(@.status=="True")].type}')
  done
  log=$(kubectl logs "$job") || log=''
  echo "$log"
  [[ $conditions == *Complete* ]] || fail "$job has not succeeded: see \`kubectl describe $job\`"
  # Its pod would keep the claims from being deleted or mounted elsewhere.
  kubectl delete "$job" --cascade=foreground --timeout "$timeout"
}

stop_nodes() {
  helm upgrade "$release" "$chart" --reuse-values --set "restore.stopNodes=$1" > /dev/null
}

# Each step says here what a failure leaves behind.
outcome='No node was stopped, and no volume was deleted.'
trap '(($? == 0)) || echo "The restore has stopped. $outcome" >&2' EXIT

installed=$(helm get metadata "$release" --output yaml | sed -n 's/^version: //p')
[[ $installed == "$(sed -n 's/^version: //p' "$chart/Chart.yaml")" ]] ||
  fail "the release has chart $installed, and a restore must not upgrade it: use the folder deploy of that version"
name=$(kubectl get statefulset --selector "$labels" --output 'jsonpath={.items[0].metadata.name}')
kubectl delete job --selector "$labels,app.kubernetes.io/component=restore" --cascade=foreground --timeout "$timeout" \
  > /dev/null

running=$(kubectl get pod --selector "$labels,app.kubernetes.io/component=node" --field-selector status.phase=Running \
  --output 'jsonpath={.items[*].metadata.name}')

echo '== Verifying the backup'
run_job check
# A newer backup must not take the place of the one that has passed.
[[ -n $file ]] || file=$(sed -n 's/^file: //p' <<< "$log")
if ! $confirmed; then
  echo "The backup can be restored. To replace the volumes of all nodes, repeat this with --yes${file:+ --file $file}"
  exit
fi

echo '== Stopping the nodes'
outcome="No volume was deleted. Run this again, or start the old nodes with
  helm upgrade $release $chart ${namespace:+--namespace $namespace }--reuse-values --set restore.stopNodes=false"
stop_nodes true
end=$((SECONDS + seconds))
while :; do
  pods=$(kubectl get pod --selector "$labels,app.kubernetes.io/component=node" --output name)
  [[ -n $pods ]] || break
  ((SECONDS <= end)) || fail "these pods do not end, perhaps because their machines are lost: ${pods//$'\n'/ }"
  sleep 1
done

echo '== Loading the backup into a new first volume'
outcome='The nodes stay stopped, and only the first volume was touched. Remove the cause, and run this again.'
kubectl delete pvc "data-$name-0" --ignore-not-found --timeout "$timeout"
run_job load

echo '== Deleting the other volumes'
outcome='The nodes stay stopped. Remove the cause, and run this again.'
kubectl delete pvc --selector "$labels,app.kubernetes.io/component=node" --field-selector "metadata.name!=data-$name-0" \
  --timeout "$timeout"
stop_nodes false

echo '== Adding the other nodes'
outcome="$name-0 has the backup, so do not restore again. Run \`evenkeel member add POD --promote --wait\` for each other pod."
run_job join
echo "The nodes have a quorum. Follow the return of the brokers with \`evenkeel cluster health --wait\`."
