# shellcheck shell=sh
# What the jobs of a restore run. templates/restore.yaml sets the variables, and STEP names one of the last three functions.
first=${PODS%% *}
# The jobs dial single pods, but a node's certificate need only have the name of the service: NAME.NAMESPACE.svc.
peers=${DOMAIN%%.*}
export EVENKEEL_TLS_SERVER_NAME="${peers%-peers}.${DOMAIN#*.}"

fail() {
  echo "error: $1" >&2
  exit 1
}

# Sets `file` to the backup, or fails if that cannot be restored.
verify() {
  cd "$BACKUPS" || fail 'the claim has no backups of this release'
  file=$FILE
  if [ -z "$file" ]; then
    for file in ????????T??????Z.backup; do :; done
    [ -e "$file" ] || fail 'the backup job has written no file'
  fi
  echo "file: $file"
  report=$(evenkeel backup verify "./$file")
  echo "$report"
  case $report in
    "a backup of cluster $CLUSTER_ID at "*) ;;
    *) fail "$file is not a backup of cluster $CLUSTER_ID" ;;
  esac
  case $report in
    *'brokers: 0, resources: 0,'*)
      # Nodes that have lost all volumes form an empty cluster.
      [ -n "$FILE" ] || fail "the newest backup is of an empty cluster. Give --file with one of: $(echo ./*.backup)"
      ;;
  esac
}

# Succeeds if the first argument is one of the words of the second.
is_among() {
  case " $2 " in *" $1 "*) ;; *) return 1 ;; esac
}

# Succeeds if an error in JSON shows that no node runs in the pod. A refused key or token is an answer.
is_absent() {
  causes=ECONNREFUSED
  # A network policy or a fault of DNS can hide a pod that runs.
  is_among "$1" "${RUNNING:-}" || causes="$causes|ENOTFOUND|EHOSTUNREACH|ENETUNREACH"
  printf '%s' "$2" | grep -Eq "\"cause\": *\"($causes)\""
}

check() {
  verify
  # A node that still runs may have newer data than any backup, and its volume is about to be deleted.
  for pod in $PODS; do
    saved=before-restore-$(date -u +%Y%m%dT%H%M%SZ)-$pod.backup
    if answer=$(evenkeel backup create "$saved" --local --endpoints "$pod.$DOMAIN:7401" --output json); then
      echo "saved the state of $pod as $saved"
    elif is_absent "$pod" "$answer"; then
      echo "warning: $pod does not run, so its state is not saved"
    else
      echo "$answer"
      is_among "$pod" "${UNSAVED:-}" ||
        fail "$pod may be running, and its state cannot be saved. Remove the cause, or give its state up with --unsaved $pod"
      echo "warning: the state of $pod is not saved, as you have asked"
    fi
  done
}

load() {
  verify
  evenkeel restore "./$file" --data-dir "$DATA" --node-id "$first" --peer-address "$first.$DOMAIN:7501"
}

join() {
  export EVENKEEL_ENDPOINTS="$first.$DOMAIN:7401"
  until evenkeel member list; do sleep 2; done
  for pod in ${PODS#"$first"}; do
    evenkeel member add "$pod" --promote --wait
  done
  evenkeel cluster status
}

"$STEP"
