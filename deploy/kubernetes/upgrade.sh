#!/usr/bin/env bash
# Replaces the pods of the StatefulSet apex-kv that run an outdated template, one at a time.
#
#   upgrade.sh [FLAGS OF KUBECTL]     for example: upgrade.sh --namespace storage
#
# A pod is replaced only while all the others are ready. It is evicted and not deleted, so the
# disruption budget also covers a drain that runs meanwhile. You may interrupt the script and run it
# again. It gives up after WAIT_SECONDS (default 1800) without progress.
set -euo pipefail

flags=("$@")
wait_seconds=${WAIT_SECONDS:-1800}

kube() { kubectl ${flags[@]+"${flags[@]}"} "$@"; }
fail() { echo "upgrade.sh: $1" >&2; exit 1; }

read_set() {
  local fields='{.metadata.namespace},{.spec.replicas},{.spec.updateStrategy.type},' line
  fields+='{.metadata.generation},{.status.observedGeneration},{.status.updateRevision}'
  line=$(kube get statefulset apex-kv -o "jsonpath=$fields")
  IFS=, read -r namespace replicas strategy generation observed wanted <<<"$line"
}

# Sets `ready` to the names of the ready pods, and `outdated` to NAME,UID,READY of the outdated ones.
read_pods() {
  local fields='{.metadata.name},{.metadata.uid},{.metadata.labels.controller-revision-hash},'
  fields+='{.status.conditions[?(@.type=="Ready")].status},{.metadata.deletionTimestamp}'
  local lines name uid revision is_ready deleted_at
  lines=$(kube get pods -l app.kubernetes.io/name=apex-kv,statefulset.kubernetes.io/pod-name \
    -o "jsonpath={range .items[*]}$fields{'\n'}{end}")
  ready=() outdated=()
  while IFS=, read -r name uid revision is_ready deleted_at; do
    [[ $name =~ ^apex-kv-[0-9]+$ && -z $deleted_at ]] || continue
    [[ $is_ready != True ]] || ready+=("$name")
    [[ $revision == "$wanted" ]] || outdated+=("$name,$uid,$is_ready")
  done <<<"$lines"
}

# The uid keeps a slow request from evicting the pod's replacement.
evict() {
  kube create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" -f - >/dev/null <<END
{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "$1"},
 "deleteOptions": {"preconditions": {"uid": "$2"}}}
END
}

# Evicts an outdated pod whose peers are all ready. Fails if there is none, or the budget refuses.
replace_one() {
  local pod name uid is_ready others
  for pod in ${outdated[@]+"${outdated[@]}"}; do
    IFS=, read -r name uid is_ready <<<"$pod"
    others=${#ready[@]}
    [[ $is_ready != True ]] || others=$((others - 1))
    ((others == replicas - 1)) || continue
    evict "$name" "$uid" || return
    echo "replacing $name"
    return
  done
  return 1
}

SECONDS=0
while :; do
  read_set
  [[ $strategy == OnDelete ]] ||
    fail "the update strategy is $strategy, so Kubernetes replaces pods itself. Apply apex-kv.yaml first"
  read_pods
  # Until the controller has seen the latest change, `wanted` is the previous revision.
  if [[ $observed == "$generation" ]]; then
    if ((${#outdated[@]} == 0 && ${#ready[@]} == replicas)); then break; fi
    if replace_one; then SECONDS=0; fi
  fi
  ((SECONDS <= wait_seconds)) ||
    fail "stopped with ${#ready[@]} of $replicas pods ready (${ready[*]:-none}) and ${#outdated[@]} outdated. See kubectl describe pods, remove the cause, and run this again"
  sleep 1
done
echo "all $replicas pods are ready and up to date"
