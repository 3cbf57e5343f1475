/** Facts about the one build of Lua 5.1.5 that we run. Its hash guards them all. */

/** A new module, or any change to what fuel counts, needs a new feature level. */
export const MODULE_SHA1 = 'bbe5457fd6b5bcbf0da875655dc24126fd398391';

export const MODULE = {
  IMPORTED_FUNCTIONS: 27,
  GLOBALS: 4,
  TABLE_SLOTS: 177,
} as const;

/** Indexes of the functions that we patch or export, or whose calls we replace. */
export const FUNCTION = {
  lua_tointeger: 48,
  luaD_precall: 236,
  luaD_poscall: 237,
  luaX_lexerror: 291,
  read_long_string: 299,
  luaO_str2d: 347,
  luaH_set: 418,
  luaH_setnum: 419,
  luaV_tostring: 441,
  luaV_execute: 449,
  sprintf: 498,
  sbrk: 534,
} as const;

/** constants | variables | C stack, which grows downwards | heap */
export const ADDRESS = {
  /** The error for `[[` inside a long string. */
  NESTING_TEXT: 5014,
  VARIABLES: 24_576,
  /** The variable that holds the end of the heap. It only grows. */
  HEAP_END: 26_556,
  STACK_LIMIT: 30_272,
  HEAP: 4_224_576,
} as const;

/** Offsets in Lua's structures (lobject.h, lstate.h, lua.h), with pointers of 32 bits. */
export const FIELD = {
  STATE_TOP: 8,
  STATE_BASE: 12,
  /** `ci` and `base_ci`. */
  STATE_FRAME: 20,
  STATE_FRAMES: 40,
  /** `nCcalls`, which has 16 bits. */
  STATE_C_CALLS: 52,
  /** `errorJmp`, whose first field is the one before it, and `errfunc`. */
  STATE_JUMP: 112,
  STATE_HANDLER: 116,
  FRAME_BASE: 0,
  FRAME_FUNCTION: 4,
  FRAME_TOP: 8,
  CLOSURE_IS_C: 6,
  CLOSURE_UPVALUE_COUNT: 7,
  CLOSURE_POINTER: 16,
  CLOSURE_UPVALUES: 20,
  UPVALUE_VALUE: 8,
  VALUE_TYPE: 8,
  STRING_HASH: 8,
  STRING_LENGTH: 12,
  STRING_BYTES: 16,
  TABLE_MARKS: 5,
  /** `lsizenode`, `array`, `node` and `sizearray`. A node begins with its value. */
  TABLE_NODES_LOG: 7,
  TABLE_ITEMS: 12,
  TABLE_NODES: 16,
  TABLE_ITEM_COUNT: 28,
  NODE_KEY: 16,
  NODE_NEXT: 28,
  PROTO_PARAMETERS: 73,
  PROTO_STACK_SIZE: 75,
  DEBUG_WHAT: 12,
  DEBUG_SOURCE: 16,
  DEBUG_LINE: 20,
} as const;

export const VALUE_BYTES = 16;
export const NODE_BYTES = 32;
export const FRAME_BYTES = 24;

/** The one bit of a table's marks that the collector neither reads nor changes. */
export const READ_ONLY_MARK = 0x80;
