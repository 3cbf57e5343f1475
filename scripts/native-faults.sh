#!/bin/bash
# Makes system calls of real nodes fail, and checks how the nodes react.
#
# Usage: scripts/native-faults.sh [native|node …]        the disk implementation (default: both)
#
# For each fault it starts a node and writes to it. Then strace injects the fault into all its
# threads, and the script writes again. The node must either exit with DISK_FAILED and
# status 1 after logging the system's error message, or continue unaffected.
# All acknowledged writes must survive a restart without the fault. That node gets the next fault.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# As in bin/kv. Without it, most of the time goes into starting processes.
export NODE_COMPILE_CACHE=$PWD/node_modules/.cache/kv
for tool in strace redis-cli; do
  command -v $tool >/dev/null || { echo "skipped: $tool is not installed"; exit 0; }
done
[ $# -gt 0 ] || set -- native node

# A failed io_submit passes the write to a thread, where it meets the fault again. The check
# `power-cut` lets writes fail that AIO has accepted, and those inside a turn.
# | name | what strace injects | expected outcome |
FAULTS=(
  'eio-sync      io_submit,pwrite64,pwritev,fdatasync:error=EIO   ends'
  'eio-once      io_submit,pwrite64,fdatasync:error=EIO:when=1    ends'
  'sync-only     fdatasync:error=EIO                              ends'
  'no-space      io_submit,pwrite64,pwritev:error=ENOSPC          ends'
  'interrupted   io_submit,pwrite64,pwritev,fdatasync:error=EINTR:when=1+2  goes-on'
)

folder=$(mktemp -d)
node_pid='' strace_pid=''
finish() {
  [ -z "$strace_pid" ] || kill "$strace_pid" 2>/dev/null || true
  [ -z "$node_pid" ] || kill -9 "$node_pid" 2>/dev/null || true
  rm -rf "$folder"
}
trap finish EXIT

# A port p with p + 1000 and p + 2000 likely free: below the ephemeral range.
port=$((21000 + $$ % 900 * 10))

start() { # directory, disk
  # Otherwise the line of an earlier start might still be there.
  : >"$1/log"
  node src/main.ts serve --port "$port" --wal-dir "$1" --disk "$2" >"$1/log" 2>&1 &
  node_pid=$!
  for _ in $(seq 600); do
    if grep -q '"role":"leader"' "$1/log" && [ "$(ask EXISTS none)" = 0 ]; then return 0; fi
    sleep 0.1
  done
  echo 'the node did not serve within a minute'; cat "$1/log"; return 1
}

ask() { timeout 60 redis-cli -h 127.0.0.1 -p "$port" "$@" 2>&1 || true; }

inject() { # fault
  strace -f -q -p "$node_pid" -o "$folder/strace" -e "trace=${1%%:*}" -e "inject=$1" &
  strace_pid=$!
  for _ in $(seq 100); do
    if grep -q "^TracerPid:.*[1-9]" "/proc/$node_pid/status"; then break; fi
    sleep 0.1
  done
  sleep 1 # every thread is attached one by one
}

failed=0
complain() { echo "  FAIL: $1"; failed=$((failed + 1)); }

try() { # disk, name, fault, expected
  local directory=$folder/$1 status=0
  echo "$1, $2: $3 ($4)"
  [ "$(ask SET "before-$2" kept)" = OK ] || complain 'a write before the fault'
  inject "$3"
  local answer value=fault
  # The native disk writes flushes of up to 4 MiB with O_DSYNC; only a larger one calls fdatasync.
  [ "$2" != sync-only ] || value=$(printf '%05000000d' 0)
  answer=$(printf %s "$value" | ask -x SET "during-$2")
  if [ "$4" = ends ]; then
    if [ "$answer" = OK ]; then
      complain 'a write was acknowledged that no disk had taken'
      kill "$node_pid" || true
    fi
    wait "$node_pid" || status=$?
    [ "$status" = 1 ] || complain "the node ended with status $status"
    grep -q '"event":"disk.error"' "$directory/log" || complain 'the disk was not reported'
    tail -1 "$directory/log" | grep -q '"code":"DISK_FAILED"' || complain "$(tail -1 "$directory/log")"
  else
    [ "$answer" = OK ] || complain "the write was answered: $answer"
    kill "$strace_pid"; wait "$strace_pid" 2>/dev/null || true
    kill "$node_pid"; wait "$node_pid" || status=$?
    [ "$status" = 0 ] || complain "the node ended with status $status"
  fi
  wait "$strace_pid" 2>/dev/null || true
  grep -q INJECTED "$folder/strace" || complain 'no call was made to fail'
  node_pid='' strace_pid=''
  start "$directory" "$1"
  local before
  before=$(ask GET "before-$2")
  [ "$before" = kept ] || complain "an acknowledged write reads as: $before"
  if [ "$answer" = OK ] && [ "$(ask GET "during-$2")" != "$value" ]; then
    complain 'the write during the fault is lost'
  fi
}

tried=0
for disk in "$@"; do
  if [ "$disk" = native ] && [ ! -f native/build/apex.node ]; then
    echo 'native: skipped, the native helper is not built'; continue
  fi
  mkdir "$folder/$disk"
  start "$folder/$disk" "$disk"
  for fault in "${FAULTS[@]}"; do
    read -r name injected expected <<<"$fault"
    try "$disk" "$name" "$injected" "$expected"
    tried=$((tried + 1))
  done
  kill "$node_pid"; wait "$node_pid" || true
  node_pid=''
done
echo "$tried faults, $failed checks failed"
[ "$failed" = 0 ]
