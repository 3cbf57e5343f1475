#!/usr/bin/env bash
# native-fuzz.sh [SECONDS]: runs each fuzz target of the native helper for that long. Needs clang 22.
# Without SECONDS, the targets share APEX_TEST_SECONDS, or each gets a minute.
# New inputs, and those that crash a target, stay in native/build/fuzz.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../native"
command -v clang++-22 >/dev/null || { echo 'native-fuzz.sh: clang++-22 is not installed' >&2; exit 1; }

cmake -S . -B build/fuzz -DCMAKE_CXX_COMPILER=clang++-22 -DAPEX_FUZZ=ON -DAPEX_SANITIZE=address \
  -DAPEX_ADDON=OFF -DAPEX_TESTS=OFF
cmake --build build/fuzz --parallel 2
cd build/fuzz
sources=(../../fuzz/*_fuzz.cc)
count=${#sources[@]}
# The share is rounded up, because libFuzzer takes 0 for no limit.
seconds=${1:-$(((${APEX_TEST_SECONDS:-60 * count} + count - 1) / count))}
for source in "${sources[@]}"; do
  name=$(basename "$source" _fuzz.cc)
  options=(-max_total_time="$seconds" -verbosity=0 -print_final_stats=1)
  # Each operation of this target goes to a real disk.
  [ "$name" != operations ] || options+=(-max_len=256)
  mkdir -p "corpus/$name"
  "./${name}_fuzz" "${options[@]}" "corpus/$name" "../../fuzz/corpus/$name"
done
