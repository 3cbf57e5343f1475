/** What a script may use, and what the host's work costs. All of it is replicated behaviour. */

/** Including the C stack of 4 MiB. */
export const MEMORY_BYTES = 64 * 1024 * 1024;

/** Nested calls of C functions. So many fit into the stack of every JavaScript engine. */
export const DEPTH_MAX = 2600;

/** The budget for compiling one script. It lasts for about a megabyte of source. */
export const COMPILE_FUEL = 30_000_000;

/** Nested tables in a reply. */
export const REPLY_DEPTH_MAX = 1000;

/** One unit is a function call or a round of a loop in Lua's C code: about 2 ns. */
export const FUEL = {
  HOST_CALL: 20,
  /** Converting one value. */
  VALUE: 20,
  /** Converting a number with a fraction to or from text, or using a BigInt. */
  SLOW_NUMBER: 250,
  /** Unwinding the stack after an error. */
  THROW: 2000,
  /** Looking at one byte. */
  BYTE: 2,
  LOG_LINE: 20_000,
} as const;

export const copyFuel = (bytes: number): number => bytes >>> 3;
