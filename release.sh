#!/bin/sh
exec "$(dirname "$0")/scripts/release.sh" "$@"
