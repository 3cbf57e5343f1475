#!/bin/sh
# Builds a release (vX.Y.Z) or this machine's executable (--host) into dist/. See
# docs/internals/releasing.md.
exec node "$(dirname "$0")/release.mjs" "$@"
