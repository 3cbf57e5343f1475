/** Where the base library differs from Lua's: as in Redis, or to keep it within its memory. */
import { refuseWrite } from '../hooks.ts';
import { FUEL } from '../limits.ts';
import { ALL_RESULTS, type HostFunction, type Lua, TYPE } from '../lua.ts';
import type { Names } from '../replies.ts';

const BYTECODE_MARK = 0x1b;
const RESULTS_MAX = 8000;
const U64_MAX = 0xffff_ffff_ffff_ffffn;

/** Changes the table of globals, which is on top. */
export function defineBase(lua: Lua, names: Names): void {
  lua.define({
    ...{ dofile: null, loadfile: null, print: null, newproxy: null, getfenv: null, setfenv: null },
    load,
    loadstring,
    pcall: () => pcall(lua, names),
    setmetatable: guardedSetMetatable(lua.original('setmetatable')),
    tonumber: wideToNumber(lua.original('tonumber')),
    unpack: guardedUnpack(lua.original('unpack')),
  });
}

/** The metamethod `__index` of the globals. */
export function missingGlobal(lua: Lua): never {
  if (lua.top !== 2) lua.fail('Wrong number of arguments to luaProtectedTableError');
  if (!lua.makeString(2)) {
    lua.fail('Second argument to luaProtectedTableError must be a string or number');
  }
  const name = lua.cText(lua.stringAt(2));
  return lua.fail(`Script attempted to access nonexistent global variable '${name}'`);
}

/** Compiles the string on top, and pushes the function or the error. Returns Lua's status. */
export function compileText(lua: Lua, name: number): number {
  // Behind a space, bytecode is a syntax error.
  if (lua.bytes[lua.stringAt(-1)] === BYTECODE_MARK) {
    lua.pushText(' ');
    lua.c.lua_insert(lua.state, -2);
    lua.c.lua_concat(lua.state, 2);
  }
  return lua.c.luaL_loadbuffer(lua.state, lua.stringAt(-1), lua.length(-1), name);
}

/** The parser does not protect its copy of the name from the collector, so the stack must hold it. */
function pushName(lua: Lua, index: number): number {
  const at = lua.checkString(index);
  lua.c.burn(lua.length(index));
  lua.pushRange(at, lua.bytes.indexOf(0, at) - at);
  return lua.stringAt(-1);
}

/** Returns the function on top, or nil and the error on top. */
function loaded(lua: Lua, status: number): number {
  if (status === 0) return 1;
  lua.pushNil();
  lua.c.lua_insert(lua.state, -2);
  return 2;
}

function loadstring(lua: Lua): number {
  lua.checkString(1);
  const name = pushName(lua, lua.isAbsent(2) ? 1 : 2);
  lua.pushCopy(1);
  return loaded(lua, compileText(lua, name));
}

/** Reads all pieces first, so that no Lua code runs inside the parser. */
function load(lua: Lua): number {
  if (!lua.isAbsent(2)) lua.checkString(2);
  lua.c.luaL_checktype(lua.state, 1, TYPE.FUNCTION);
  if (lua.isAbsent(2)) lua.pushText('=(load)');
  else lua.pushCopy(2);
  const name = pushName(lua, -1);
  lua.pushText('');
  for (;;) {
    lua.c.burn(4 * FUEL.HOST_CALL);
    lua.pushCopy(1);
    const status = lua.protectedCall(0, 1, 0);
    if (status !== 0) return loaded(lua, status);
    if (lua.isAbsent(-1)) break;
    if (!lua.makeString(-1)) {
      lua.c.luaL_where(lua.state, 1);
      lua.pushText('reader function must return a string');
      lua.c.lua_concat(lua.state, 2);
      return loaded(lua, 1);
    }
    if (lua.length(-1) === 0) break;
    lua.c.lua_concat(lua.state, 2);
  }
  lua.pop();
  return loaded(lua, compileText(lua, name));
}

function pcall(lua: Lua, names: Names): number {
  const values = lua.top;
  lua.pushBoolean(true);
  lua.c.lua_insert(lua.state, 1);
  if (values === 0) lua.pushNil();
  if (lua.protectedCall(Math.max(0, values - 1), ALL_RESULTS, 0) === 0) return lua.top;
  return failedCall(lua, names);
}

/**
 * The results of `pcall` after an error. It gives the text of an error reply, not its table. Any
 * other table is followed by its `err`.
 */
export function failedCall(lua: Lua, names: Names): number {
  if (lua.type(-1) === TYPE.TABLE) {
    const type = lua.getField(names.err);
    if (type === TYPE.STRING || type === TYPE.NUMBER) lua.c.lua_replace(lua.state, -2);
  }
  lua.pushBoolean(false);
  lua.c.lua_replace(lua.state, 1);
  return lua.top;
}

const guardedSetMetatable =
  (original: HostFunction): HostFunction =>
  (lua) =>
    lua.type(1) === TYPE.TABLE && lua.isReadOnly(lua.pointer(1)) ? refuseWrite(lua) : original(lua);

/** Lua's own count of the results overflows for a wide range. */
const guardedUnpack =
  (original: HostFunction): HostFunction =>
  (lua) => {
    if (lua.top > 1 && lua.type(1) === TYPE.TABLE) {
      const first = lua.optionalInteger(2, 1);
      const last = lua.optionalInteger(3, lua.c.lua_objlen(lua.state, 1));
      if (last - first >= RESULTS_MAX) lua.fail('too many results to unpack');
    }
    return original(lua);
  };

/** With a base, Lua's own function reads only 32 bits here. */
const wideToNumber =
  (original: HostFunction): HostFunction =>
  (lua) => {
    const base = lua.top < 2 ? 10 : lua.optionalInteger(2, 10);
    if (base === 10 || base < 2 || base > 36) return original(lua);
    const text = lua.cText(lua.checkString(1));
    lua.c.burn(text.length * 2 * FUEL.VALUE);
    const value = parseUnsigned(text, base);
    if (value === null) lua.pushNil();
    else lua.pushNumber(Number(value));
    return 1;
  };

/** C's `strtoul`, for a text that holds nothing else. */
function parseUnsigned(text: string, base: number): bigint | null {
  const [, sign, word] = /^[ \t-\r]*([+-]?)([0-9a-zA-Z]+)[ \t-\r]*$/.exec(text) ?? [];
  if (word === undefined) return null;
  let value = 0n;
  for (const letter of base === 16 ? word.replace(/^0x(?=.)/i, '') : word) {
    const digit = Number.parseInt(letter, base);
    if (Number.isNaN(digit)) return null;
    if (value <= U64_MAX) value = value * BigInt(base) + BigInt(digit);
  }
  if (value > U64_MAX) return U64_MAX;
  return sign === '-' ? BigInt.asUintN(64, -value) : value;
}
