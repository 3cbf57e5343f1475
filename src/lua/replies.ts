/** Converts between RESP and Lua's values, by Redis' rules. */

import { formatDouble } from '../base/double.ts';
import { latin1 } from '../core/commands/arguments.ts';
import type { RespWriter } from '../core/commands/writer.ts';
import { VALUE_BYTES_MAX } from '../core/types.ts';
import { copyFuel, FUEL, MEMORY_BYTES, REPLY_DEPTH_MAX } from './limits.ts';
import { type Lua, TYPE } from './lua.ts';
import { OUT_OF_MEMORY } from './machine.ts';
import { doubleFuel, readInteger, toI64 } from './numbers.ts';

const NAMES = [
  ...['err', 'ok', 'double', 'big_number', 'verbatim_string', 'format', 'string', 'map', 'set'],
  'ignore_error_stats_update',
] as const;

export type Names = Readonly<Record<(typeof NAMES)[number], number>>;

export function internNames(lua: Lua): Names {
  return Object.fromEntries(NAMES.map((name) => [name, lua.intern(name)])) as Names;
}

const oneLine = (text: string): string => text.replace(/[\r\n]/g, ' ');

/** `text` without line breaks at its ends. */
export function trimLines(text: string): string {
  let end = text.length;
  while (end > 0 && '\r\n'.includes(text[end - 1]!)) end--;
  return text.slice(0, end).replace(/^[\r\n]+/, '');
}

/** Pushes `{ err = text }`. A text of one word gets the code ERR. */
export function pushError(lua: Lua, names: Names, text: string): void {
  const space = text.indexOf(' ');
  lua.pushTable();
  lua.pushInterned(names.err);
  lua.pushText(
    `${space < 0 ? 'ERR ' : text.slice(0, space + 1)}${trimLines(text.slice(space + 1))}`,
  );
  lua.setPair();
}

/** A table that is being filled. A map has two values for each pair. */
interface OpenTable {
  readonly kind: '*' | '%' | '~';
  readonly values: number;
  begun: number;
}

/** A script can pause after each part of a long reply. */
const VALUES_PER_PART = 1024;

/** Turns the reply of a command into a value. */
export class ReplyReader {
  readonly #lua: Lua;
  readonly #names: Names;
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  readonly #open: OpenTable[] = [];

  constructor(lua: Lua, names: Names) {
    this.#lua = lua;
    this.#names = names;
  }

  /** False: the value needs `pushPart`, until that returns true. */
  push(bytes: Uint8Array, at: number): boolean {
    // A run may have ended in the middle of a reply.
    if (this.#open.length > 0) this.#open.length = 0;
    this.#bytes = bytes;
    this.#at = at;
    this.#value();
    return this.#open.length === 0 || this.pushPart();
  }

  pushPart(): boolean {
    const lua = this.#lua;
    const open = this.#open;
    for (let left = VALUES_PER_PART; left > 0; left--) {
      const depth = open.length;
      let table = open[depth - 1]!;
      if (table.begun < table.values) {
        table.begun++;
        this.#value();
        if (open.length > depth) continue;
      } else {
        open.pop();
        if (table.kind !== '*') lua.setPair();
        if (depth === 1) return true;
        table = open[depth - 2]!;
      }
      if (table.kind === '~') lua.pushBoolean(true);
      if (table.kind === '*') lua.setItem(table.begun);
      else if (table.kind === '~' || table.begun % 2 === 0) lua.setPair();
    }
    return false;
  }

  /** Pushes the next value. A table is still empty. */
  #value(): void {
    const lua = this.#lua;
    const bytes = this.#bytes;
    const kind = String.fromCharCode(bytes[this.#at]!);
    const from = this.#at + 1;
    let to = from;
    while (to < bytes.length && bytes[to] !== 13) to++;
    this.#at = to + 2;
    lua.c.burn(FUEL.VALUE + to - from);
    const count = readInteger(bytes, from, to);
    if (kind === ':') lua.pushNumber(Number.isNaN(count) ? Number(this.#text(from, to)) : count);
    else if (kind === '_') lua.pushNil();
    else if (kind === '#') lua.pushBoolean(bytes[from] === 0x74);
    else if (kind === '-') this.#error(this.#text(from, to));
    else if (kind !== '$' && kind !== '*') this.#tagged(kind, from, to, count);
    else if (count < 0) lua.pushBoolean(false);
    else if (kind === '$') this.#bulk(count);
    else this.#array(count);
  }

  #text(from: number, to: number): string {
    this.#lua.c.burn(FUEL.SLOW_NUMBER);
    return latin1(this.#bytes.subarray(from, to));
  }

  #bulk(length: number): void {
    this.#lua.pushBytes(this.#bytes, this.#at, length);
    this.#at += length + 2;
  }

  #array(count: number): void {
    const lua = this.#lua;
    if (!lua.hasRoom(8)) throw OUT_OF_MEMORY;
    lua.pushTable(count);
    this.#open.push({ kind: '*', values: count, begun: 0 });
  }

  #error(text: string): void {
    const lua = this.#lua;
    pushError(lua, this.#names, text);
    lua.pushInterned(this.#names.ignore_error_stats_update);
    lua.pushBoolean(true);
    lua.setPair();
  }

  /** A table whose one field names the type. */
  #tagged(kind: string, from: number, to: number, count: number): void {
    const lua = this.#lua;
    const names = this.#names;
    lua.pushTable();
    if (kind === '+' || kind === '(') {
      lua.pushInterned(kind === '+' ? names.ok : names.big_number);
      lua.pushBytes(this.#bytes, from, to - from);
    } else if (kind === ',') {
      lua.pushInterned(names.double);
      lua.pushNumber(Number(this.#text(from, to).replace('inf', 'Infinity')));
    } else if (kind === '=') this.#verbatim(count);
    else {
      this.#pairs(kind === '%', count);
      return;
    }
    lua.setPair();
  }

  #verbatim(length: number): void {
    const lua = this.#lua;
    lua.pushInterned(this.#names.verbatim_string);
    lua.pushTable();
    const formatAt = this.#at;
    this.#at += 4;
    lua.pushInterned(this.#names.string);
    this.#bulk(length - 4);
    lua.setPair();
    lua.pushInterned(this.#names.format);
    lua.pushBytes(this.#bytes, formatAt, 3);
    lua.setPair();
  }

  #pairs(isMap: boolean, count: number): void {
    const lua = this.#lua;
    if (!lua.hasRoom(8)) throw OUT_OF_MEMORY;
    lua.pushInterned(isMap ? this.#names.map : this.#names.set);
    lua.pushTable();
    this.#open.push({ kind: isMap ? '%' : '~', values: isMap ? 2 * count : count, begun: 0 });
  }
}

/** Turns the value of a script into its reply. */
export class ReplyWriter {
  readonly #lua: Lua;
  readonly #names: Names;
  /** Whether the script chose RESP3, which changes what a boolean means. */
  hasBooleans = false;

  constructor(lua: Lua, names: Names) {
    this.#lua = lua;
    this.#names = names;
  }

  /** Pops the value on top and writes it. */
  write(out: RespWriter, depth = 0): void {
    const lua = this.#lua;
    const type = lua.type(-1);
    lua.c.burn(FUEL.VALUE);
    if (type === TYPE.STRING) {
      // A long string that the script has got may leave it at the price of a short one.
      const counted = lua.machine.longBytes > 0 ? VALUE_BYTES_MAX : MEMORY_BYTES;
      lua.c.burn(2 * copyFuel(Math.min(lua.length(-1), counted)));
      out.bulk(lua.bytes, lua.stringAt(-1), lua.length(-1));
    } else if (type === TYPE.NUMBER) this.#integer(out, lua.number(-1));
    else if (type === TYPE.BOOLEAN) this.#boolean(out, lua.pointer(-1) !== 0);
    else if (type !== TYPE.TABLE) out.null();
    else if (depth >= REPLY_DEPTH_MAX || !lua.hasRoom(6)) out.error('ERR reached lua stack limit');
    else if (!this.#tagged(out, depth + 1)) {
      const count = this.#countItems();
      out.array(count);
      for (let item = 1; item <= count; item++) {
        lua.getItem(-1, item);
        this.write(out, depth + 1);
      }
    }
    lua.pop();
    if (out.arena.pendingBytes > out.bytesMax) throw OUT_OF_MEMORY;
  }

  #integer(out: RespWriter, value: number): void {
    if (value >= 0 && value <= 0x7fff_ffff) out.integer(value | 0);
    else {
      this.#lua.c.burn(FUEL.SLOW_NUMBER);
      out.bigint(toI64(value));
    }
  }

  #boolean(out: RespWriter, value: boolean): void {
    if (this.hasBooleans && out.isResp3) out.raw(value ? '#t\r\n' : '#f\r\n');
    else if (this.hasBooleans || value) out.integer(value ? 1 : 0);
    else out.null();
  }

  /** An array ends at its first nil. */
  #countItems(): number {
    const lua = this.#lua;
    for (let count = 0; ; count++) {
      lua.c.burn(FUEL.VALUE);
      lua.getItem(-1, count + 1);
      const isEnd = lua.isAbsent(-1);
      lua.pop();
      if (isEnd) return count;
    }
  }

  /** Pushes the field if it has the type. */
  #has(name: number, type: number): boolean {
    const has = this.#lua.getField(name) === type;
    if (!has) this.#lua.pop();
    return has;
  }

  /** Writes the table on top if a field names its type. */
  #tagged(out: RespWriter, depth: number): boolean {
    const lua = this.#lua;
    const names = this.#names;
    lua.c.burn(4 * FUEL.VALUE);
    if (this.#has(names.err, TYPE.STRING)) out.error(trimLines(this.#line()));
    else if (this.#has(names.ok, TYPE.STRING)) out.raw(`+${oneLine(this.#line())}\r\n`);
    else if (this.#has(names.double, TYPE.NUMBER)) {
      const value = lua.number(-1);
      lua.c.burn(doubleFuel(value));
      this.#typed(out, ',', Number.isNaN(value) ? 'nan' : formatDouble(value));
    } else if (this.#has(names.big_number, TYPE.STRING)) {
      lua.c.burn(8 * lua.length(-1));
      this.#typed(out, '(', oneLine(lua.text(-1)));
    } else if (this.#verbatim(out)) return true;
    else if (this.#has(names.map, TYPE.TABLE)) this.#pairs(out, true, depth);
    else if (this.#has(names.set, TYPE.TABLE)) this.#pairs(out, false, depth);
    else return false;
    lua.pop();
    return true;
  }

  #line(): string {
    this.#lua.c.burn(8 * this.#lua.length(-1));
    return this.#lua.cText(this.#lua.stringAt(-1));
  }

  #typed(out: RespWriter, kind: string, text: string): void {
    if (out.isResp3) out.raw(`${kind}${text}\r\n`);
    else out.string(text);
  }

  #verbatim(out: RespWriter): boolean {
    const lua = this.#lua;
    const names = this.#names;
    if (!this.#has(names.verbatim_string, TYPE.TABLE)) return false;
    const format = lua.getField(names.format) === TYPE.STRING ? this.#line() : null;
    lua.pop();
    const text = lua.getField(names.string) === TYPE.STRING ? lua.text(-1) : null;
    lua.pop(2);
    if (format === null || text === null) return false;
    lua.c.burn(text.length * FUEL.BYTE);
    if (out.isResp3) out.raw(`=${text.length + 4}\r\n${format.slice(0, 3).padEnd(3)}:${text}\r\n`);
    else out.string(text);
    return true;
  }

  #pairs(out: RespWriter, isMap: boolean, depth: number): void {
    const lua = this.#lua;
    let count = 0;
    for (lua.pushNil(); lua.next(); lua.pop()) count++;
    if (isMap) out.map(count);
    else out.set(count);
    for (lua.pushNil(); lua.next();) {
      lua.pushCopy(-2);
      this.write(out, depth);
      if (isMap) this.write(out, depth);
      else lua.pop();
    }
  }
}
