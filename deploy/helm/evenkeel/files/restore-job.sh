# shellcheck shell=sh
# What the jobs of a restore run. templates/restore.yaml sets the variables, and STEP names one of the last three functions.
first=${PODS%% *}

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

check() {
  verify
  # A node that still runs may have newer data than any backup, and its volume is about to be deleted.
  for pod in $PODS; do
    saved=before-restore-$(date -u +%Y%m%dT%H%M%SZ)-$pod.backup
    code=0
    evenkeel backup create "$saved" --local --endpoints "$pod.$DOMAIN:7401" || code=$?
    case $code in
      0) echo "saved the state of $pod as $saved" ;;
      # The exit code of a file that cannot be written.
      3) fail "$pod answers, but its state cannot be saved: make room on the claim" ;;
      *) echo "warning: $pod gives no backup, so its state is not saved" ;;
    esac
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
