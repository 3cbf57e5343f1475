/** The table `struct`: values to and from C structures, with the sizes of x86-64. */
import { FUEL } from '../limits.ts';
import { type HostFunction, type Lua, TYPE } from '../lua.ts';
import type { Output } from '../output.ts';
import { appendFloat, appendInteger, floatAt, integerAt } from './binary.ts';

const SIZES: Readonly<Record<string, number>> = {
  ...{ b: 1, B: 1, h: 2, H: 2, l: 8, L: 8, T: 8, f: 4, d: 8, x: 1, s: 0 },
};
const INTEGER_BYTES_MAX = 32;

/** Walks through the fields of the format, which is the first argument. */
class Fields {
  readonly #lua: Lua;
  #at: number;
  #alignment = 1;
  letter = '';
  /** 0 for a string of any length. */
  size = 0;
  isLittle = true;

  constructor(lua: Lua) {
    this.#lua = lua;
    this.#at = lua.checkString(1);
  }

  /** `isLax` skips unknown letters and digits, as Redis' `struct.size` does. */
  next(isLax = false): boolean {
    const lua = this.#lua;
    while (lua.bytes[this.#at] !== 0) {
      lua.c.burn(3 * FUEL.VALUE);
      const letter = String.fromCharCode(lua.bytes[this.#at++]!);
      this.letter = letter;
      this.size = this.#sizeOf(letter);
      if (this.size >= 0) return true;
      if (letter === '<' || letter === '>') this.isLittle = letter === '<';
      else if (letter === '!') this.#align(this.#count(8));
      else if (letter !== ' ' && !(isLax && /[a-z\d]/i.test(letter))) {
        lua.failArgument(1, `invalid format option '${letter}'`);
      }
    }
    return false;
  }

  /** The bytes to skip before the field, if it would start at `offset`. */
  padding(offset: number): number {
    if (this.size === 0 || this.letter === 'c') return 0;
    const step = Math.min(this.size, this.#alignment);
    return (step - (offset & (step - 1))) & (step - 1);
  }

  #sizeOf(letter: string): number {
    if (letter === 'c') return this.#count(1);
    if (letter !== 'i' && letter !== 'I') return SIZES[letter] ?? -1;
    const size = this.#count(4);
    if (size <= INTEGER_BYTES_MAX) return size;
    return this.#lua.fail(`integral size ${size} is larger than limit of ${INTEGER_BYTES_MAX}`);
  }

  #align(bytes: number): void {
    const isPower = bytes > 0 && (bytes & (bytes - 1)) === 0;
    if (!isPower) this.#lua.fail(`alignment ${bytes} is not a power of 2`);
    this.#alignment = bytes;
  }

  #count(otherwise: number): number {
    const lua = this.#lua;
    const from = this.#at;
    let count = 0;
    for (; lua.bytes[this.#at]! >= 0x30 && lua.bytes[this.#at]! <= 0x39; this.#at++) {
      lua.c.burn(2 * FUEL.BYTE);
      count = 10 * count + lua.bytes[this.#at]! - 0x30;
      if (count > 0x7fff_ffff) lua.fail('integral size overflow');
    }
    return this.#at === from ? otherwise : count;
  }
}

function pack(lua: Lua, out: Output): number {
  const fields = new Fields(lua);
  // A missing value is reported as nil.
  lua.pushNil();
  out.clear();
  for (let index = 2; fields.next();) {
    const { letter, size } = fields;
    for (let left = fields.padding(out.used); left > 0; left--) out.byte(0);
    if (letter === 'x') out.byte(0);
    else if (letter === 'f' || letter === 'd') appendFloat(out, lua.checkNumber(index++), fields);
    else if (letter === 'c' || letter === 's') {
      const at = lua.checkString(index);
      const length = lua.length(index++);
      if (length < size) lua.failArgument(index, 'string too short');
      out.range(at, size === 0 ? length : size);
      if (letter === 's') out.byte(0);
    } else appendInteger(out, lua.checkNumber(index++), fields);
  }
  out.push();
  return 1;
}

function unpack(lua: Lua): number {
  const fields = new Fields(lua);
  const data = lua.checkString(2);
  const length = lua.length(2);
  let offset = lua.optionalInteger(3, 1) - 1;
  if (offset === -1) lua.failArgument(3, 'offset must be 1 or greater');
  const need = (bytes: number): void => {
    const fits = offset >= 0 && bytes >= 0 && offset + bytes <= length;
    if (!fits) lua.failArgument(2, 'data string too short');
  };
  if (lua.length(1) > 0) need(0);
  const before = lua.top;
  while (fields.next()) {
    offset += fields.padding(offset);
    let { letter, size } = fields;
    need(size);
    if (!lua.hasRoom(4)) lua.fail('stack overflow (too many results)');
    const at = data + offset;
    if (letter === 'c') {
      if (size === 0) size = popLength(lua, before);
      need(size);
      lua.pushRange(at, size);
    } else if (letter === 's') {
      size = lua.bytes.indexOf(0, at) - at + 1;
      lua.c.burn(size);
      if (offset + size > length) lua.fail('unfinished string in data');
      lua.pushRange(at, size - 1);
    } else if (letter === 'f' || letter === 'd') lua.pushNumber(floatAt(lua, at, fields));
    else if (letter !== 'x') lua.pushNumber(integerAt(lua, at, fields, letter >= 'a'));
    offset += size;
  }
  lua.pushNumber(offset + 1);
  return lua.top - before;
}

/** The length of a `c0` is the value before it. */
function popLength(lua: Lua, before: number): number {
  const isNumber = lua.type(-1) === TYPE.NUMBER || lua.c.lua_isnumber(lua.state, -1) !== 0;
  if (lua.top === before || !isNumber) lua.fail("format 'c0' needs a previous size");
  const length = Math.trunc(lua.checkNumber(-1));
  lua.pop();
  return length;
}

function size(lua: Lua): number {
  let offset = 0;
  for (const fields = new Fields(lua); fields.next(true);) {
    if (fields.letter === 's') lua.failArgument(1, "option 's' has no fixed size");
    if (fields.letter === 'c' && fields.size === 0) {
      lua.failArgument(1, "option 'c0' has no fixed size");
    }
    offset += fields.padding(offset) + fields.size;
  }
  lua.pushNumber(offset);
  return 1;
}

export function struct(out: Output): Record<string, HostFunction> {
  return { pack: (lua) => pack(lua, out), unpack, size };
}
