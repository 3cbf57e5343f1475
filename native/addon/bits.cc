// The binding of native/base/bits.h. src/core/features/strings/kernels.ts describes the functions.
// Each takes its length from the shorter of its arrays, so none can reach beyond one.
#include "base/bits.h"

#include <algorithm>

#include "addon/bindings.h"
#include "addon/napi.h"

namespace apex::addon {
namespace {

std::size_t registers_in_both(Span registers, Span packed) {
  return 16 * std::min(registers.size / 16, packed.size / 12);
}

// countOnes(bytes) → number
napi_value count_ones(napi_env env, napi_callback_info info) {
  const Arguments<1> arguments(env, info, "countOnes");
  const Span bytes = bytes_of(env, arguments[0]);
  return number(env, static_cast<double>(base::count_ones(bytes.data, bytes.size)));
}

// runLength(bytes, value) → number
napi_value run_length(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "runLength");
  const Span bytes = bytes_of(env, arguments[0]);
  const auto value = static_cast<std::uint8_t>(number_of(env, arguments[1]));
  return number(env, static_cast<double>(base::run_length(bytes.data, bytes.size, value)));
}

// combineBits(result, source, both, either)
napi_value combine_bits(napi_env env, napi_callback_info info) {
  const Arguments<4> arguments(env, info, "combineBits");
  const Span result = bytes_of(env, arguments[0]);
  const Span source = bytes_of(env, arguments[1]);
  base::combine_bits(result.data, source.data, std::min(result.size, source.size),
                     number_of(env, arguments[2]) != 0, number_of(env, arguments[3]) != 0);
  return nullptr;
}

// raiseRegisters(registers, packed)
napi_value raise_registers(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "raiseRegisters");
  const Span registers = bytes_of(env, arguments[0]);
  const Span packed = bytes_of(env, arguments[1]);
  base::raise_registers(registers.data, packed.data, registers_in_both(registers, packed));
  return nullptr;
}

// packRegisters(packed, registers)
napi_value pack_registers(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "packRegisters");
  const Span packed = bytes_of(env, arguments[0]);
  const Span registers = bytes_of(env, arguments[1]);
  base::pack_registers(packed.data, registers.data, registers_in_both(registers, packed));
  return nullptr;
}

// countRanks(counts: Int32Array(64), registers)
napi_value count_ranks(napi_env env, napi_callback_info info) {
  const Arguments<2> arguments(env, info, "countRanks");
  const Span registers = bytes_of(env, arguments[1]);
  base::count_ranks(elements_of<std::int32_t>(env, arguments[0]), registers.data,
                    registers.size / 16 * 16);
  return nullptr;
}

}  // namespace

void register_bits(napi_env env, napi_value exports) {
  set_function(env, exports, "countOnes", count_ones);
  set_function(env, exports, "runLength", run_length);
  set_function(env, exports, "combineBits", combine_bits);
  set_function(env, exports, "raiseRegisters", raise_registers);
  set_function(env, exports, "packRegisters", pack_registers);
  set_function(env, exports, "countRanks", count_ranks);
}

}  // namespace apex::addon
