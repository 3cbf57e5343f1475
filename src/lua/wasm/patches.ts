/** Our changes to Lua's own code. Hooks are host functions, in the first free slots of the table. */
import { type Code, f64, functionType, i32, OP, TYPE, unsigned } from '../../core/wasm.ts';
import { ADDRESS, FIELD, FUNCTION, MODULE, READ_ONLY_MARK } from './layout.ts';

/** In the order of their slots. */
export const HOOKS = ['refuseWrite', 'parseNumber', 'formatNumber'] as const;

/** Each hook has one parameter more than the one before. */
export const HOOK_TYPES: readonly Code[] = HOOKS.map((_, index) => functionType(index + 1, 1));

export interface Patch {
  /** The instructions whose first occurrence `code` replaces. If null, `code` runs first. */
  readonly replaces: Code | null;
  readonly code: Code;
}

const get = (local: number): Code => [OP.LOCAL_GET, local];
const loadByte = (offset: number): Code => [OP.I32_LOAD8_U, 0, offset];
const when = (...code: Code): Code => [OP.IF, TYPE.NONE, ...code, OP.END];

const INT_MIN = -0x8000_0000;
const ZERO = 0x0000;
const TWO_63 = 0x43e0;

/** The patches by function. `firstType` is the index of the first of `HOOK_TYPES`, and `pages` that of a global. */
export function patches(firstType: number, pages: number): ReadonlyMap<number, Patch> {
  const hook = (which: (typeof HOOKS)[number]): Code => {
    const index = HOOKS.indexOf(which);
    return [...i32(MODULE.TABLE_SLOTS + index), OP.CALL_INDIRECT, firstType + index, 0];
  };
  const refuseReadOnly: Patch = {
    replaces: null,
    code: [
      ...[...get(1), ...loadByte(FIELD.TABLE_MARKS), ...i32(READ_ONLY_MARK), OP.I32_AND],
      ...when(...get(0), ...hook('refuseWrite'), OP.DROP),
    ],
  };
  // The C library converts numbers with 128-bit floats in software, which is slow.
  const parseNumber: Patch = {
    replaces: null,
    code: [...get(0), ...get(1), ...hook('parseNumber'), ...when(...i32(1), OP.RETURN)],
  };
  const formatNumber: Patch = {
    replaces: [OP.CALL, ...unsigned(FUNCTION.sprintf)],
    code: [...hook('formatNumber'), OP.DROP],
  };
  // Integers have 32 bits here. A position such as 2^40 must still lie behind a string's end.
  const saturate: Patch = {
    replaces: i32(INT_MIN),
    code: [
      ...[...i32(~INT_MIN), ...i32(INT_MIN)],
      ...[...get(3), ...f64(ZERO), OP.F64_GT, ...get(3), ...f64(TWO_63), OP.F64_LT],
      ...[OP.I32_AND, OP.SELECT],
    ],
  };
  // Lua 5.1.5 reserves no room for the copied parameters of a vararg function (CVE-2014-5461).
  const stackSize = loadByte(FIELD.PROTO_STACK_SIZE);
  const reserveParameters: Patch = {
    replaces: stackSize,
    code: [...stackSize, ...get(11), ...loadByte(FIELD.PROTO_PARAMETERS), OP.I32_ADD],
  };
  // Redis' Lua allows `[[` inside a long string or comment.
  const allowBrackets: Patch = {
    replaces: [
      ...[...i32(ADDRESS.NESTING_TEXT), ...i32(0x5b)],
      ...[OP.CALL, ...unsigned(FUNCTION.luaX_lexerror)],
    ],
    code: [OP.DROP],
  };
  // The heap ends where the host says, so the real size of the memory changes no result.
  const limitHeap: Patch = { replaces: [OP.MEMORY_SIZE, 0], code: [OP.GLOBAL_GET, pages] };
  return new Map([
    [FUNCTION.sbrk, limitHeap],
    [FUNCTION.read_long_string, allowBrackets],
    [FUNCTION.luaH_set, refuseReadOnly],
    [FUNCTION.luaH_setnum, refuseReadOnly],
    [FUNCTION.luaO_str2d, parseNumber],
    [FUNCTION.luaV_tostring, formatNumber],
    [FUNCTION.lua_tointeger, saturate],
    [FUNCTION.luaD_precall, reserveParameters],
  ]);
}
