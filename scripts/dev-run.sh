#!/bin/sh
# The development cluster in the background: three nodes on 127.0.0.1, clients at 7001 to 7003.
# APEX_DEV_PORT sets the first port, and APEX_DEV_FOLDER the folder (default: .apex-dev).
#
#   start    builds what is missing, starts the nodes that are down, returns when all are ready
#   stop     stops the nodes, and kills those that do not exit in time
#   status   prints one line per node; exits with 9 unless all are ready
#   logs     prints the logs in time order; logs -f follows them
#   bench    runs `kv bench` against all three; further arguments are forwarded
#   clean    stops the nodes and removes their data
#
# 1. Data, logs and process ids are all in that folder, beside the sources.
# 2. It signals a process only after checking that it is still this folder's node, because
#    process ids are reused.
# 3. The folder identifies the cluster. While its nodes run, their ports override APEX_DEV_PORT.
# 4. It starts no node where another one answers, and removes no data that a process has locked.
set -eu

root=$(CDPATH='' cd "$(dirname "$0")/.." && pwd -P)
folder=${APEX_DEV_FOLDER:-.apex-dev}
case $folder in
  /*) data=$folder ;;
  *) data=$root/$folder ;;
esac
first_port=${APEX_DEV_PORT:-7001}
kv=$root/build/kv
ids='1 2 3'
ready_within_s=60
stop_within_s=8
other_port='Stop that process, or set another first port, such as APEX_DEV_PORT=7101.'

cd "$root"

fail() {
  echo "dev-run.sh: $1" >&2
  exit 1
}

port_of() { echo $((first_port + $1 - 1)); }
pid_file() { echo "$data/node-$1.pid"; }
log_file() { echo "$data/node-$1.log"; }

peers_of() {
  peers=
  for other in $ids; do
    [ "$other" = "$1" ] || peers="$peers${peers:+,}127.0.0.1:$(port_of "$other"):$other"
  done
  echo "$peers"
}

# All nodes at their ports + $1, as kv takes them.
addresses_at() {
  addresses=
  for id in $ids; do
    addresses="$addresses${addresses:+,}127.0.0.1:$(($(port_of "$id") + $1))"
  done
  echo "$addresses"
}

# Fails when there is no such process, or it exits during the check.
arguments_of_process() {
  if [ -r "/proc/$1/cmdline" ]; then
    tr '\0' ' ' 2>/dev/null <"/proc/$1/cmdline"
  else
    ps -ww -o args= -p "$1"
  fi
}

# Prints the process id of node $1 if it runs and is ours.
running_pid() {
  [ -r "$(pid_file "$1")" ] || return 1
  pid=$(cat "$(pid_file "$1")")
  case $pid in
    '' | *[!0-9]*) return 1 ;;
  esac
  arguments=$(arguments_of_process "$pid") || return 1
  case $arguments in
    # The launcher, for a moment, and then Node.
    *" serve --id $1 --port "*" --wal-dir "*) ;;
    *) return 1 ;;
  esac
  wal_dir=${arguments#* --wal-dir }
  [ "${wal_dir% }" -ef "$data" ] && echo "$pid"
}

use_ports_of_running_nodes() {
  for id in $ids; do
    pid=$(running_pid "$id") && arguments=$(arguments_of_process "$pid") || continue
    port=${arguments#* --port }
    [ -z "$port" ] || first_port=$((${port%% *} - id + 1))
  done
}

# Fails if a process uses a data directory. With --remove, removes them otherwise.
lock_data() {
  [ ! -d "$data" ] || node scripts/cluster/lock-data.ts "$data" "$@"
}

# This script as the user must call it to reach the same folder.
invocation() {
  if [ -n "${APEX_DEV_FOLDER:-}" ]; then
    printf "APEX_DEV_FOLDER='%s' " "$(printf %s "$folder" | sed "s/'/'\\\\''/g")"
  fi
  echo scripts/dev-run.sh
}

# Whether a node answers at all; one that lost its quorum is alive and not ready.
is_alive() { "$kv" client --timeout 2s "127.0.0.1:$(port_of "$1")" PING >/dev/null 2>&1; }
is_ready() { "$kv" healthcheck "127.0.0.1:$(port_of "$1")" 2>/dev/null; }

must_be_built() { [ -x "$kv" ] || fail 'nothing is built yet; scripts/dev-run.sh start does it'; }

# Installs missing packages from the lockfile.
build() {
  command -v node >/dev/null 2>&1 || fail 'Node 26 or newer is required'
  node scripts/prepare.mjs >/dev/null || fail 'the installation failed'
}

start_node() {
  if running_pid "$1" >/dev/null; then
    echo "node $1 is already running"
    return
  fi
  if is_alive "$1"; then
    fail "port $(port_of "$1") belongs to a node that this script did not start. $other_port"
  fi
  # A separate session keeps this script's Ctrl-C from reaching the nodes.
  detach=nohup
  if command -v setsid >/dev/null 2>&1; then detach=setsid; fi
  "$detach" "$kv" serve --id "$1" --port "$(port_of "$1")" \
    --peers "$(peers_of "$1")" --wal-dir "$data" >>"$(log_file "$1")" 2>&1 </dev/null &
  echo $! >"$(pid_file "$1")"
  echo "node $1 started"
}

wait_until_ready() {
  deadline=$(($(date +%s) + ready_within_s))
  for id in $ids; do
    until is_ready "$id"; do
      if ! running_pid "$id" >/dev/null; then
        taken=$(tail -n 1 "$(log_file "$id")" | grep -o 'PORT_TAKEN: [^ ]* is in use') &&
          fail "$taken. $other_port"
        tail -n 3 "$(log_file "$id")" >&2
        fail "node $id has ended; its last lines are above, the rest in $(log_file "$id")"
      fi
      if [ "$(date +%s)" -ge "$deadline" ]; then
        status >&2 || true
        fail "not ready after $ready_within_s s; see $(invocation) logs"
      fi
      sleep 0.2
    done
  done
}

start() {
  if [ "${APEX_DEV_PORT:-$first_port}" != "$first_port" ]; then
    fail "the cluster in $data runs at port $first_port; stop it, or set another APEX_DEV_FOLDER"
  fi
  build
  mkdir -p "$data"
  for id in $ids; do start_node "$id"; done
  wait_until_ready
  status
  echo
  echo "Talk to it:  ./build/kv --client 127.0.0.1:$first_port"
  echo "Kill a node: kill -9 $(running_pid 1)        Bring it back: $(invocation) start"
  echo "Stop it:     $(invocation) stop"
}

status() {
  must_be_built
  "$kv" status --http "$(addresses_at 2000)"
}

bench() {
  must_be_built
  "$kv" bench "$(addresses_at 0)" "$@"
}

stop_node() {
  pid=$(running_pid "$1") || return 0
  # The process may exit between the check and the signal.
  kill "-$2" "$pid" 2>/dev/null || true
}

any_running() {
  for id in $ids; do
    if running_pid "$id" >/dev/null; then return 0; fi
  done
  return 1
}

stop() {
  for id in $ids; do stop_node "$id" TERM; done
  deadline=$(($(date +%s) + stop_within_s))
  while any_running && [ "$(date +%s)" -lt "$deadline" ]; do sleep 0.1; done
  for id in $ids; do stop_node "$id" KILL; done
  while any_running; do sleep 0.1; done
  for id in $ids; do rm -f "$(pid_file "$id")"; done
  lock_data
  echo 'stopped'
}

pretty() {
  node node_modules/.bin/pino-pretty -S -i service,version,cluster
}

# Each line is a JSON object whose time, in ISO 8601, is the eighth piece between quotes.
logs() {
  set -- "${1:-}" "$data"/node-*.log
  [ -e "$2" ] || fail 'there are no logs; start the cluster first'
  follow=$1
  shift
  case $follow in
    '') sort -s -t '"' -k 8,8 "$@" | pretty ;;
    -f) tail -q -n 20 -F "$@" | pretty ;;
    *) fail "logs takes -f or nothing, not $follow" ;;
  esac
}

clean() {
  stop
  lock_data --remove
  for id in $ids; do rm -f "$(log_file "$id")"; done
  if [ -d "$data" ]; then rmdir "$data" 2>/dev/null || echo "$data holds other files; they stay"; fi
  echo 'removed the data'
}

usage='usage: scripts/dev-run.sh start|stop|status|logs [-f]|bench [flags of kv bench]|clean'
command=${1:-}
[ $# -eq 0 ] || shift
case $command in
  logs | bench) ;;
  *) [ $# -eq 0 ] || { echo "$usage" >&2; exit 2; } ;;
esac
use_ports_of_running_nodes
case $command in
  start | stop | status | logs | bench | clean) "$command" "$@" ;;
  *)
    echo "$usage" >&2
    exit 2
    ;;
esac
