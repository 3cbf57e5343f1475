#!/bin/bash
# Tests both disks on a btrfs image. Needs root, loop devices, btrfs-progs and e2fsprogs.
#
# 1. Fresh reads go past the page cache, and syncs reach the kernel.
# 2. On a full disk a node refuses PUT, takes DEL and restarts. This holds for a new directory,
#    and for one whose segments were made with copy-on-write.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
PATH=$PWD/node_modules/.bin:$PATH
[ "$(id -u)" = 0 ] || { echo 'skipped: mounting an image needs root'; exit 0; }
command -v mkfs.btrfs >/dev/null || { echo 'skipped: btrfs-progs is not installed'; exit 0; }

folder=$(mktemp -d)
mounted=$folder/mounted
node_pid=''
# With port + 1000 and port + 2000, below the ports that the kernel hands out.
port=$((21000 + $$ % 900 * 10))

kill_node() {
  [ -z "$node_pid" ] || { kill -9 "$node_pid"; wait "$node_pid"; } 2>/dev/null || true
  node_pid=''
}
finish() {
  kill_node
  if mountpoint -q "$mounted"; then umount "$mounted"; fi
  rm -rf "$folder"
}
trap finish EXIT

fail() { echo "FAIL: $1"; tail -3 "$folder/log"; exit 1; }
ask() { timeout 60 node src/main.ts --client "127.0.0.1:$port" 2>&1 || true; }

format() {
  if mountpoint -q "$mounted"; then umount "$mounted"; fi
  mkdir -p "$mounted"
  # Another test's mount namespace may still hold the old image, and mount would then reuse it.
  rm -f "$folder/image"
  truncate -s 320M "$folder/image"
  mkfs.btrfs -qf "$folder/image" >/dev/null
  mount -o loop "$folder/image" "$mounted"
}

start() { # disk, directory
  : >"$folder/log"
  node src/main.ts serve --port "$port" --disk "$1" --wal-dir "$2" >>"$folder/log" 2>&1 &
  node_pid=$!
  for _ in $(seq 600); do
    if grep -q '"role":"leader"' "$folder/log"; then return 0; fi
    kill -0 "$node_pid" 2>/dev/null || break
    sleep 0.1
  done
  fail 'the node did not start'
}

put_keys() {
  [ "$(seq -f 'PUT key%g value' 0 20000 | ask | sort -u)" = OK ] || fail 'a PUT with free space'
}

# btrfs frees some space at each commit, so once is not enough.
fill() {
  for block in 1M 4k 4k; do
    dd if=/dev/zero bs=$block >>"$mounted/filler" 2>/dev/null || true
    sync -f "$mounted"
  done
}

try() { # disk, new or copied
  echo "$1, $2 directory"
  format
  if [ "$2" = new ]; then
    start "$1" "$mounted/data"; put_keys
  else
    start "$1" "$folder/$1"; put_keys; kill_node
    cp -r --sparse=never "$folder/$1" "$mounted/data"
    start "$1" "$mounted/data"
  fi
  fill
  [ "$(seq -f 'DEL key%g' 1 10000 | ask | sort -u)" = OK ] || fail 'a DEL on a full disk'
  kill_node; fill
  start "$1" "$mounted/data"
  [[ $(ask <<<'PUT more value') = *DISK_FULL* ]] || fail 'a PUT on a full disk was not refused'
  [ "$(ask <<<'DEL key0')" = OK ] || fail 'a DEL after a restart'
  [ "$(seq -f 'GET key%g' 0 20000 | ask | grep -cx value)" = 10000 ] || fail 'wrong keys are left'
  kill_node
}

format
TMPDIR=$mounted vitest run sim/conformance/disk-kernel.real.test.ts
for disk in native node; do
  try "$disk" new
  try "$disk" copied
done
echo 'all passed'
