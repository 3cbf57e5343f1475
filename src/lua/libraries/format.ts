/** `string.format` with integers of 64 bits. Lua's own has 32 here, too few for a time in ms. */
import { FUEL } from '../limits.ts';
import { type Lua, UPVALUE } from '../lua.ts';
import { toI64, toU64 } from '../numbers.ts';
import type { Output } from '../output.ts';

const PERCENT = 0x25;
const FLAGS = '-+ #0';
const RADIX: Readonly<Record<string, number>> = { d: 10, i: 10, u: 10, o: 8, x: 16, X: 16 };

interface Directive {
  readonly flags: string;
  readonly width: number;
  /** -1 if there is none. */
  readonly precision: number;
  readonly letter: string;
  readonly end: number;
}

/** Changes the table `string`, which is on top. */
export function defineFormat(lua: Lua, out: Output): void {
  const key = lua.intern('format');
  lua.getField(key);
  lua.c.lua_pushcclosure(
    lua.state,
    lua.register(() => format(lua, out)),
    1,
  );
  lua.pushInterned(key);
  lua.c.lua_insert(lua.state, -2);
  lua.setPair();
}

function format(lua: Lua, out: Output): number {
  const { bytes, top } = lua;
  let at = lua.checkString(1);
  const end = at + lua.length(1);
  lua.c.burn((end - at) * FUEL.BYTE);
  out.clear();
  for (let index = 1; at < end;) {
    if (bytes[at] !== PERCENT || bytes[++at] === PERCENT) {
      out.byte(bytes[at++]!);
      continue;
    }
    if (++index > top) lua.failArgument(index, 'no value');
    lua.c.burn(4 * FUEL.VALUE);
    const directive = readDirective(lua, at);
    const { letter } = directive;
    if (letter === 's') appendString(lua, out, directive, index);
    else if (letter === 'c') out.text(character(directive, lua.checkNumber(index)));
    else if (RADIX[letter] !== undefined) out.text(integer(lua, directive, lua.checkNumber(index)));
    else if ('eEfgGq'.includes(letter)) {
      if (letter === 'q') lua.checkString(index);
      else lua.checkNumber(index);
      // Lua's own function is the upvalue.
      lua.pushCopy(UPVALUE);
      lua.pushRange(at - 1, directive.end - at + 1);
      lua.pushCopy(index);
      lua.c.lua_call(lua.state, 2, 1);
      out.range(lua.stringAt(-1), lua.length(-1));
      lua.pop();
    } else lua.fail(`invalid option '%${letter === '\0' ? '' : letter}' to 'format'`);
    at = directive.end;
  }
  out.push();
  return 1;
}

function readDirective(lua: Lua, from: number): Directive {
  const { bytes } = lua;
  let at = from;
  const isDigit = (): boolean => bytes[at]! >= 0x30 && bytes[at]! <= 0x39;
  const twoDigits = (): number => {
    const first = isDigit() ? bytes[at++]! - 0x30 : 0;
    return isDigit() ? 10 * first + bytes[at++]! - 0x30 : first;
  };
  let flags = '';
  while (FLAGS.includes(String.fromCharCode(bytes[at]!))) {
    flags += String.fromCharCode(bytes[at++]!);
    if (flags.length > FLAGS.length) lua.fail('invalid format (repeated flags)');
  }
  const width = twoDigits();
  const hasPrecision = bytes[at] === 0x2e;
  if (hasPrecision) at++;
  const precision = hasPrecision ? twoDigits() : -1;
  if (isDigit()) lua.fail('invalid format (width or precision too long)');
  return { flags, width, precision, letter: String.fromCharCode(bytes[at]!), end: at + 1 };
}

function padded({ flags, width }: Directive, text: string): string {
  return flags.includes('-') ? text.padEnd(width) : text.padStart(width);
}

/** A zero byte ends the text, as in C. */
function character(directive: Directive, value: number): string {
  const code = Math.abs(value) < 0x8000_0000 ? value & 0xff : 0;
  return padded(directive, String.fromCharCode(code)).split('\0')[0]!;
}

function appendString(lua: Lua, out: Output, directive: Directive, index: number): void {
  const { precision, width, flags } = directive;
  const at = lua.checkString(index);
  let length = lua.length(index);
  if (precision >= 0 || length < 100) {
    const most = precision < 0 ? length : precision;
    for (length = 0; length < most && lua.bytes[at + length] !== 0;) length++;
  }
  const padding = ' '.repeat(Math.max(0, width - length));
  if (!flags.includes('-')) out.text(padding);
  out.range(at, length);
  if (flags.includes('-')) out.text(padding);
}

function integer(lua: Lua, directive: Directive, value: number): string {
  const { flags, width, precision, letter } = directive;
  const isSigned = letter === 'd' || letter === 'i';
  if (isSigned && flags === '' && precision < 0 && Number.isSafeInteger(value)) {
    return `${value}`.padStart(width);
  }
  lua.c.burn(FUEL.SLOW_NUMBER);
  const whole = isSigned ? toI64(value) : toU64(value);
  const size = whole < 0n ? -whole : whole;
  let digits = size === 0n && precision === 0 ? '' : size.toString(RADIX[letter]);
  digits = digits.padStart(precision, '0');
  let prefix = '';
  if (whole < 0n) prefix = '-';
  else if (isSigned) prefix = ['+', ' '].find((sign) => flags.includes(sign)) ?? '';
  else if (flags.includes('#') && letter === 'o') prefix = digits.startsWith('0') ? '' : '0';
  else if (flags.includes('#') && letter !== 'u' && size !== 0n) prefix = '0x';
  if (flags.includes('0') && !flags.includes('-') && precision < 0) {
    digits = digits.padStart(width - prefix.length, '0');
  }
  const text = padded(directive, prefix + digits);
  return letter === 'X' ? text.toUpperCase() : text;
}
