/**
 * Lua's stack, as host functions use it. It reads and writes values in place, where that is faster
 * than the C function. Texts have one character for each byte.
 */

import { integerBytesOf, putInteger } from '../base/bytes.ts';
import { copyBytes } from '../base/copy.ts';
import { latin1 } from '../core/commands/arguments.ts';
import { FUEL_MAX } from '../core/commands/script-engine.ts';
import { VALUE_BYTES_MAX } from '../core/types.ts';
import { copyFuel, DEPTH, FUEL } from './limits.ts';
import { type Machine, OUT_OF_MEMORY } from './machine.ts';
import type { LuaExports } from './wasm/exports.ts';
import { ADDRESS, FIELD, READ_ONLY_MARK, VALUE_BYTES } from './wasm/layout.ts';

export const TYPE = {
  NONE: -1,
  NIL: 0,
  BOOLEAN: 1,
  POINTER: 2,
  NUMBER: 3,
  STRING: 4,
  TABLE: 5,
  FUNCTION: 6,
} as const;

export const TYPE_NAMES = [
  ...['nil', 'boolean', 'userdata', 'number', 'string', 'table', 'function', 'userdata', 'thread'],
];

export const REGISTRY = -10_000;
export const GLOBALS = -10_002;
export const UPVALUE = -10_003;
export const ALL_RESULTS = -1;

/** The far end of the C stack, which the limit on depth keeps free. */
export const SCRATCH = ADDRESS.STACK_LIMIT;
export const SCRATCH_BYTES = 64 * 1024;
const NAN_HIGH_WORD = 0xfff8_0000 | 0;

/** Takes its arguments from the stack, pushes its results and returns their number. */
export type HostFunction = (lua: Lua) => number;

export class Lua {
  readonly machine: Machine;
  readonly c: LuaExports;
  readonly bytes: Uint8Array;
  readonly #words: Int32Array;
  readonly #doubles: Float64Array;
  /** The coroutine that runs. */
  state = 0;

  constructor(machine: Machine) {
    this.machine = machine;
    this.c = machine.c;
    this.bytes = machine.bytes;
    this.#words = machine.words;
    this.#doubles = machine.doubles;
  }

  /** The number of values on the stack. */
  get top(): number {
    return (this.#topAt() - this.#words[(this.state + FIELD.STATE_BASE) >> 2]!) >> 4;
  }

  /** No getter: V8 calls its runtime for a private one. */
  #topAt(): number {
    return this.#words[(this.state + FIELD.STATE_TOP) >> 2]!;
  }

  #at(index: number): number {
    if (index < 0) return this.#topAt() + index * VALUE_BYTES;
    return this.#words[(this.state + FIELD.STATE_BASE) >> 2]! + (index - 1) * VALUE_BYTES;
  }

  type(index: number): number {
    const at = this.#at(index);
    return at < this.#topAt() ? this.#words[(at + FIELD.VALUE_TYPE) >> 2]! : TYPE.NONE;
  }

  isAbsent(index: number): boolean {
    return this.type(index) <= TYPE.NIL;
  }

  /** The address of a string or table, or 1 or 0 for a boolean. */
  pointer(index: number): number {
    return this.#words[this.#at(index) >> 2]!;
  }

  /** This one and the next three need a value of their type. */
  number(index: number): number {
    return this.#doubles[this.#at(index) >> 3]!;
  }

  /** Where a string's bytes lie. A zero byte follows them. */
  stringAt(index: number): number {
    return this.pointer(index) + FIELD.STRING_BYTES;
  }

  length(index: number): number {
    return this.#words[(this.pointer(index) + FIELD.STRING_LENGTH) >> 2]!;
  }

  /** The address of the string at an index that the stack has. 0: the value is of another type. */
  stringOrZero(index: number): number {
    const at = this.#at(index);
    return this.#words[(at + FIELD.VALUE_TYPE) >> 2] === TYPE.STRING ? this.#words[at >> 2]! : 0;
  }

  lengthOf(string: number): number {
    return this.#words[(string + FIELD.STRING_LENGTH) >> 2]!;
  }

  text(index: number): string {
    return this.textAt(this.stringAt(index), this.length(index));
  }

  textAt(at: number, length: number): string {
    this.c.burn(FUEL.SLOW_NUMBER + length * FUEL.BYTE);
    return latin1(this.bytes.subarray(at, at + length));
  }

  /** The text up to the next zero byte. */
  cText(at: number): string {
    return this.textAt(at, this.bytes.indexOf(0, at) - at);
  }

  /** Whether the value is a string. A number becomes one. */
  makeString(index: number): boolean {
    const type = this.type(index);
    if (type === TYPE.NUMBER) this.c.lua_tolstring(this.state, index, 0);
    return type === TYPE.NUMBER || type === TYPE.STRING;
  }

  checkString(index: number): number {
    return this.c.luaL_checklstring(this.state, index, 0);
  }

  checkNumber(index: number): number {
    if (this.type(index) === TYPE.NUMBER) return this.number(index);
    return this.c.luaL_checknumber(this.state, index);
  }

  checkInteger(index: number): number {
    return this.c.luaL_checkinteger(this.state, index);
  }

  optionalInteger(index: number, otherwise: number): number {
    return this.c.luaL_optinteger(this.state, index, otherwise);
  }

  pop(count = 1): void {
    this.#words[(this.state + FIELD.STATE_TOP) >> 2]! -= count * VALUE_BYTES;
  }

  /** A host function starts with 20 free slots. Returns false if it cannot get `slots` more. */
  hasRoom(slots: number): boolean {
    return this.c.lua_checkstack(this.state, slots) !== 0;
  }

  #push(type: number): number {
    const at = this.#topAt();
    this.#words[(at + FIELD.VALUE_TYPE) >> 2] = type;
    this.pop(-1);
    return at;
  }

  pushNil(): void {
    this.#push(TYPE.NIL);
  }

  pushBoolean(value: boolean): void {
    this.#words[this.#push(TYPE.BOOLEAN) >> 2] = value ? 1 : 0;
  }

  pushNumber(value: number): void {
    const at = this.#push(TYPE.NUMBER);
    this.#doubles[at >> 3] = value;
    if (!Number.isNaN(value)) return;
    this.#words[at >> 2] = 0;
    this.#words[(at + 4) >> 2] = NAN_HIGH_WORD;
  }

  /** Pushes a string that `intern` returned. */
  pushInterned(string: number): void {
    this.#words[this.#push(TYPE.STRING) >> 2] = string;
  }

  pushCopy(index: number): void {
    this.c.lua_pushvalue(this.state, index);
  }

  pushTable(items = 0): void {
    this.c.lua_createtable(this.state, items, 0);
  }

  /** Pushes bytes that lie in Lua's memory. */
  pushRange(at: number, length: number): void {
    this.c.lua_pushlstring(this.state, at, length);
  }

  pushBytes(source: Uint8Array, from: number, length: number): void {
    const isLong = length > VALUE_BYTES_MAX && this.machine.longBytesMax > 0;
    const fuel = isLong ? this.#admitLong(length) : 0;
    const at = this.#stage(length, copyFuel(length));
    copyBytes(this.bytes, at, source, from, length);
    this.#pushStaged(at, length);
    if (isLong) this.c.setFuel(Math.min(fuel, this.c.fuel()));
  }

  /** A long string brings the memory for its two copies, and the fuel to make and compare them. Returns the fuel before. */
  #admitLong(length: number): number {
    const { machine, c } = this;
    const fuel = c.fuel();
    machine.setLongBytes(Math.min(machine.longBytes + 2 * length, machine.longBytesMax));
    c.setFuel(Math.min(fuel + 2 * length, FUEL_MAX));
    return fuel;
  }

  pushText(text: string): void {
    const at = this.#stage(text.length, text.length * FUEL.BYTE);
    this.writeText(at, text);
    this.#pushStaged(at, text.length);
  }

  /** Like `pushText`, for the text of a safe integer. */
  pushDigits(value: number): void {
    const length = integerBytesOf(value);
    const at = this.#stage(length, length * FUEL.BYTE);
    putInteger(this.bytes, at + length, value);
    this.#pushStaged(at, length);
  }

  /** Writes `text` and a zero byte. */
  writeText(at: number, text: string): number {
    for (let n = 0; n < text.length; n++) this.bytes[at + n] = text.charCodeAt(n);
    this.bytes[at + text.length] = 0;
    return at;
  }

  #stage(length: number, fuel: number): number {
    this.c.burn(FUEL.VALUE + fuel);
    const at = length < SCRATCH_BYTES ? SCRATCH : this.c.malloc(length + 1);
    if (at === 0) throw OUT_OF_MEMORY;
    return at;
  }

  #pushStaged(at: number, length: number): void {
    this.pushRange(at, length);
    if (at !== SCRATCH) this.c.free(at);
  }

  /** This one and the next three ignore metatables. */
  getItem(table: number, key: number): void {
    this.c.lua_rawgeti(this.state, table, key);
  }

  /** Pops a value into the table below it. */
  setItem(key: number): void {
    this.c.lua_rawseti(this.state, -2, key);
  }

  /** Pushes the field of the table on top, and returns its type. */
  getField(interned: number): number {
    this.pushInterned(interned);
    this.c.lua_rawget(this.state, -2);
    return this.type(-1);
  }

  /** Pops a key and a value into the table below them. */
  setPair(): void {
    this.c.lua_rawset(this.state, -3);
  }

  /** Replaces the key on top by the next key and value of the table below. False at the end. */
  next(): boolean {
    return this.c.lua_next(this.state, -2) !== 0;
  }

  isReadOnly(table: number): boolean {
    return (this.bytes[table + FIELD.TABLE_MARKS]! & READ_ONLY_MARK) !== 0;
  }

  setReadOnly(table: number, isReadOnly: boolean): void {
    if (isReadOnly) this.bytes[table + FIELD.TABLE_MARKS]! |= READ_ONLY_MARK;
    else this.bytes[table + FIELD.TABLE_MARKS]! &= ~READ_ONLY_MARK;
  }

  /** `lua_pcall`. The callee may run host functions in other coroutines. */
  protectedCall(values: number, results: number, handler: number): number {
    const { state } = this;
    const status = this.c.lua_pcall(state, values, results, handler);
    this.state = state;
    return status;
  }

  /** Raises the value on top. */
  raise(): never {
    return this.c.lua_error(this.state);
  }

  /** Raises `text`, behind the position of the function at `level`. */
  fail(text: string, level = 1): never {
    this.c.luaL_where(this.state, level);
    this.pushText(text);
    this.c.lua_concat(this.state, 2);
    return this.raise();
  }

  failArgument(index: number, text: string): never {
    this.pushText(text);
    return this.c.luaL_argerror(this.state, index, this.stringAt(-1));
  }

  // The rest builds the first image.

  /** A string that is never collected. */
  intern(text: string): number {
    this.pushText(text);
    const string = this.pointer(-1);
    this.pushBoolean(true);
    this.c.lua_rawset(this.state, REGISTRY);
    return string;
  }

  /** The pointer by which C calls `run`. */
  register(run: HostFunction): number {
    return this.machine.addFunction((state) => {
      this.state = state;
      this.c.burn(FUEL.HOST_CALL);
      this.c.descend(DEPTH.HOST_CALL);
      const results = run(this);
      this.c.descend(-DEPTH.HOST_CALL);
      return results;
    });
  }

  pushFunction(run: HostFunction): void {
    this.c.lua_pushcclosure(this.state, this.register(run), 0);
  }

  /** Sets fields of the table on top. */
  define(fields: Readonly<Record<string, HostFunction | string | number | null>>): void {
    for (const [key, value] of Object.entries(fields)) {
      this.pushText(key);
      if (value === null) this.pushNil();
      else if (typeof value === 'string') this.pushText(value);
      else if (typeof value === 'number') this.pushNumber(value);
      else this.pushFunction(value);
      this.setPair();
    }
  }

  /** The C function in a field of the table on top. It can run in place of a host function. */
  original(key: string): HostFunction {
    this.getField(this.intern(key));
    const run = this.c.__indirect_function_table.get(this.c.lua_tocfunction(this.state, -1));
    this.pop();
    return () => run(this.state);
  }
}
