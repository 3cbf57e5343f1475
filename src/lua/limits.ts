/** What a script may use, and what the host's work costs. All of it is replicated behaviour. */

/** Including the C stack of 4 MiB. */
export const MEMORY_BYTES = 64 * 1024 * 1024;

/** A level is one call of a C function: 135 bytes of V8's stack. V8 allows more than twice as many. */
export const DEPTH_MAX = 2600;

/** The levels that recursion through the host takes. */
export const DEPTH = {
  /** One table of `cjson` or `cmsgpack`. */
  TABLE: 2,
  SET_JUMP: 4,
  /** An error handler may run on top of any host function. */
  HOST_CALL: 12,
} as const;

/** The budget for compiling one script. It lasts for a megabyte of source or more. */
export const COMPILE_FUEL = 30_000_000;

/** The heap that a library may leave. Each call restores it, and the cache must hold it. */
export const LIBRARY_HEAP_BYTES = 16 * 1024 * 1024;

/** Nested tables in a reply. */
export const REPLY_DEPTH_MAX = 500;

/** One unit is a function call or a round of a loop in Lua's C code: about 3 ns. */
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
