/** What the metered module exports. Lua's manual describes the C functions. */

type Pointer = number;

export interface FunctionTable {
  grow(slots: number): number;
  get(slot: number): (state: Pointer) => number;
  set(slot: number, value: unknown): void;
}

export interface LuaExports {
  readonly memory: { readonly buffer: ArrayBuffer; grow(pages: number): void };
  readonly __indirect_function_table: FunctionTable;

  fuel(): number;
  setFuel(fuel: number): void;
  burn(fuel: number): void;
  depth(): number;
  setDepth(levels: number): void;
  /** Sets how many pages of the memory the heap may reach. */
  setPages(pages: number): void;
  /** Takes levels of depth, or gives them back. */
  descend(levels: number): void;
  /** The lowest value of the stack pointer since `resetStack`. */
  stackLow(): Pointer;
  resetStack(top: Pointer): void;

  __wasm_call_ctors(): void;
  stackSave(): Pointer;
  stackRestore(top: Pointer): void;
  setThrew(threw: number, value: number): void;
  malloc(bytes: number): Pointer;
  free(block: Pointer): void;

  luaL_newstate(): Pointer;
  luaopen_base(state: Pointer): number;
  luaopen_math(state: Pointer): number;
  luaopen_string(state: Pointer): number;
  luaopen_table(state: Pointer): number;

  lua_call(state: Pointer, values: number, results: number): void;
  lua_checkstack(state: Pointer, slots: number): number;
  lua_concat(state: Pointer, values: number): void;
  lua_createtable(state: Pointer, items: number, fields: number): void;
  lua_error(state: Pointer): never;
  lua_gc(state: Pointer, what: number, value: number): number;
  lua_getinfo(state: Pointer, what: Pointer, record: Pointer): number;
  lua_getmetatable(state: Pointer, index: number): number;
  lua_getstack(state: Pointer, level: number, record: Pointer): number;
  lua_insert(state: Pointer, index: number): void;
  lua_isnumber(state: Pointer, index: number): number;
  lua_newuserdata(state: Pointer, bytes: number): Pointer;
  lua_next(state: Pointer, index: number): number;
  lua_objlen(state: Pointer, index: number): number;
  lua_pcall(state: Pointer, values: number, results: number, handler: number): number;
  lua_pushcclosure(state: Pointer, slot: number, upvalues: number): void;
  lua_pushlightuserdata(state: Pointer, pointer: Pointer): void;
  lua_pushlstring(state: Pointer, bytes: Pointer, length: number): void;
  lua_pushvalue(state: Pointer, index: number): void;
  lua_rawget(state: Pointer, index: number): void;
  lua_rawgeti(state: Pointer, index: number, key: number): void;
  lua_rawset(state: Pointer, index: number): void;
  lua_rawseti(state: Pointer, index: number, key: number): void;
  lua_replace(state: Pointer, index: number): void;
  lua_setmetatable(state: Pointer, index: number): number;
  lua_settop(state: Pointer, index: number): void;
  lua_tocfunction(state: Pointer, index: number): number;
  lua_tolstring(state: Pointer, index: number, length: Pointer): Pointer;
  lua_tonumber(state: Pointer, index: number): number;
  lua_touserdata(state: Pointer, index: number): Pointer;

  /** Returns from the running function. Gives 0 if its caller takes any number of results. */
  luaD_poscall(state: Pointer, firstResult: Pointer): number;
  /** Runs Lua code until `frames` functions have returned. */
  luaV_execute(state: Pointer, frames: number): void;

  luaL_argerror(state: Pointer, index: number, text: Pointer): never;
  luaL_checkinteger(state: Pointer, index: number): number;
  luaL_checklstring(state: Pointer, index: number, length: Pointer): Pointer;
  luaL_checknumber(state: Pointer, index: number): number;
  luaL_checktype(state: Pointer, index: number, type: number): void;
  luaL_loadbuffer(state: Pointer, bytes: Pointer, length: number, name: Pointer): number;
  luaL_optinteger(state: Pointer, index: number, otherwise: number): number;
  luaL_where(state: Pointer, level: number): void;
}
