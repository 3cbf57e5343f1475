#!/bin/sh
# Boots real clusters on this machine, injects faults, and checks what clients saw.
#
# Usage: scripts/integration-test.sh [--only NAME,…] [--out DIR] [--seed N] [--lock-seconds N]
#        [--read-leases on|off] [--net-thread on|off] [--keep] [--short]
#
# Exits with 0 on success, otherwise with 1. See test/system/integration/main.ts for details.
set -eu

root=$(CDPATH='' cd "$(dirname "$0")/.." && pwd -P)
cd "$root"
node scripts/prepare.mjs >/dev/null
PATH=$root/node_modules/.bin:$PATH
exec node test/system/integration/main.ts "$@"
