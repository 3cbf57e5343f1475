#!/usr/bin/env bash
# native-fuzz.sh [SECONDS]: runs each fuzz target of the native helper for that long. Needs clang.
# New inputs, and those that crash a target, stay in native/build/fuzz.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../native"
command -v clang++ >/dev/null || { echo 'native-fuzz.sh: clang++ is not installed' >&2; exit 1; }

cmake -S . -B build/fuzz -DCMAKE_CXX_COMPILER=clang++ -DAPEX_FUZZ=ON -DAPEX_SANITIZE=address \
  -DAPEX_ADDON=OFF -DAPEX_TESTS=OFF
cmake --build build/fuzz --parallel 2
cd build/fuzz
for source in ../../fuzz/*_fuzz.cc; do
  name=$(basename "$source" _fuzz.cc)
  options=(-max_total_time="${1:-60}" -verbosity=0 -print_final_stats=1)
  # Each operation of this target goes to a real disk.
  [ "$name" != operations ] || options+=(-max_len=256)
  mkdir -p "corpus/$name"
  "./${name}_fuzz" "${options[@]}" "corpus/$name" "../../fuzz/corpus/$name"
done
