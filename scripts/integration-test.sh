#!/bin/sh
# Boots real clusters on this machine, injects faults, and checks what clients saw.
#
# Usage: scripts/integration-test.sh [FLAG…]
#
#   --only NAME,…         run these scenarios of test/system/integration/catalog.ts
#   --release COMMIT      run only the scenarios that open or upgrade this release
#   --out DIR             keep history.jsonl, logs and data there. Default: a temporary folder that
#                         is removed on success
#   --keep                keep the temporary folder
#   --seed N              seeds the clients' workload; timing is not deterministic
#   --lock-seconds N      the least duration of the scenario `lock`. Default: 5
#   --read-leases on|off  for all scenarios without an older release. Default: on for some
#   --net-thread on|off   for the same scenarios. Default: on at nodes 1 and 3
#   --short               `upgrade` has only four groups, and `raise` only the oldest release with groups.
#                         `released-data` restarts and lists one node instead of all
#
# Exits with 0 on success, with 2 for a wrong flag, and otherwise with 1.
set -eu

root=$(CDPATH='' cd "$(dirname "$0")/.." && pwd -P)
cd "$root"
node scripts/prepare.mjs >/dev/null
exec node scripts/integration-test.ts "$@"
