#!/bin/sh
# bundle.sh ROOT: brings the bundle of the clone at ROOT up to date, with bundle.ts.
# The exit status is 0 only if build/lib/kv.js may be run. Otherwise the caller runs the sources.
set -eu

root=$1
folder=$root/build/lib
bundler=$root/scripts/package/bundle.ts

# The bundle has the time at which its build began, so an edit during the build counts as a change.
# A deleted or renamed file shows in the time of its folder. Packages and clients/js are not bundled.
is_current() {
  [ -f "$folder/kv.js" ] &&
    changed=$(find "$root/src" "$root/sim" "$root/package.json" "$bundler" \
      -newer "$folder/kv.js" ! -name '*.test.ts') &&
    [ -z "$changed" ]
}

if is_current; then exit 0; fi

# A production install has no bundler, and a read-only clone has no place for a bundle.
[ -d "$root/node_modules/rolldown" ]
mkdir -p "$folder"
[ -w "$folder" ]

# Of several processes that start together, one builds and the others wait. The kernel releases the
# lock when its holder ends. Without flock each process builds, which is slower but also safe.
exec 9<"$folder"
flock -w 60 9 || true
# The caller's NODE_OPTIONS are meant for kv: they may start a debugger or limit the heap.
is_current || NODE_OPTIONS='' node "$bundler"
