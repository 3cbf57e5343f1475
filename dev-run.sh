#!/bin/sh
exec "$(dirname "$0")/scripts/dev-run.sh" "$@"
