/** BITFIELD reads and changes integers of any width at any bit of a string. */
import { parseI64 } from '../../../base/text.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { emits } from '../../commands/events.ts';
import type { KeySpace, StringKey } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { commands, EXPANDS, GROWS, ONE_KEY, READS, type Run, SHALLOW } from '../../commands/row.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';
import { BAD_OFFSET, isOffset, TOO_LONG } from './bitmaps.ts';

const WORDS = { GET: 3, SET: 4, INCRBY: 4, OVERFLOW: 2 } as const;
const OVERFLOWS = ['WRAP', 'SAT', 'FAIL'] as const;
const BAD_TYPE =
  'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.';
/** Each word of a field costs about as much as copying this many bytes. */
const WORD_WORK_BYTES = 2048;
/** With more words than this, an estimate does not read them. */
const REACH_WORDS_MAX = 1024;
const HASH = 0x23;

interface Field {
  readonly action: 'GET' | 'SET' | 'INCRBY';
  readonly isSigned: boolean;
  readonly bits: number;
  readonly offset: number;
  readonly operand: bigint;
  readonly overflow: (typeof OVERFLOWS)[number];
}

/** The fields, or the text of an error. */
function readFields(args: Arguments): Field[] | string {
  const fields: Field[] = [];
  let overflow: Field['overflow'] | null = 'WRAP';
  for (let word = 2; word < args.count;) {
    const action = args.oneOf(word, ['GET', 'SET', 'INCRBY', 'OVERFLOW']);
    if (action === null || word + WORDS[action] > args.count) return SYNTAX_ERROR_TEXT;
    if (action === 'OVERFLOW') overflow = args.oneOf(word + 1, OVERFLOWS);
    if (overflow === null) return 'ERR Invalid OVERFLOW type specified';
    const field = action === 'OVERFLOW' ? null : readField(args, word, { action, overflow });
    if (typeof field === 'string') return field;
    if (field !== null) fields.push(field);
    word += WORDS[action];
  }
  return fields;
}

function readField(
  args: Arguments,
  word: number,
  { action, overflow }: Pick<Field, 'action' | 'overflow'>,
): Field | string {
  const type =
    args.bytes[word + 1]! <= 3 ? /^([iu])([1-9][0-9]?)$/.exec(args.text(word + 1)) : null;
  const isSigned = type?.[1] === 'i';
  const bits = Number(type?.[2]);
  if (type === null || bits > (isSigned ? 64 : 63)) return BAD_TYPE;
  const place = args.view(word + 2);
  const isIndex = place[0] === HASH;
  const number = parseI64(place, Number(isIndex), place.length);
  const offset = number === null ? null : Number(number) * (isIndex ? bits : 1);
  if (!isOffset(offset)) return BAD_OFFSET;
  const operand = action === 'GET' ? 0n : args.bigint(word + 3);
  if (operand === null) return NOT_AN_INTEGER_TEXT;
  return { action, isSigned, bits, offset, operand, overflow };
}

const wrap = ({ isSigned, bits }: Field, value: bigint): bigint =>
  isSigned ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value);

/** The whole bytes that hold a field. */
interface Span {
  readonly at: number;
  readonly bytes: number;
  /** The bytes as one big-endian number. */
  readonly number: bigint;
  /** The number of bits behind the field. */
  readonly shift: bigint;
}

function readSpan(keys: KeySpace, key: StringKey, { offset, bits }: Field): Span {
  const at = offset >>> 3;
  const bytes = ((offset & 7) + bits + 7) >>> 3;
  const stored = keys.range(key, at, at + bytes);
  let number = 0n;
  for (let n = 0; n < bytes; n++) number = (number << 8n) | BigInt(stored[n] ?? 0);
  return { at, bytes, number, shift: BigInt(8 * bytes - (offset & 7) - bits) };
}

/** The span's bytes, with those bits of the field inverted that are set in `difference`. */
function changedSpan({ bytes, number, shift }: Span, field: Field, difference: bigint): Uint8Array {
  const changed = new Uint8Array(bytes);
  let rest = number ^ (BigInt.asUintN(field.bits, difference) << shift);
  for (let n = bytes - 1; n >= 0; n--, rest >>= 8n) changed[n] = Number(rest & 0xffn);
  return changed;
}

/** The value that a SET or INCRBY stores. Null: it overflows, and must fail. */
function nextValue(field: Field, old: bigint): bigint | null {
  const { action, isSigned, bits, operand, overflow } = field;
  // As in Redis, a negative value for an unsigned field counts as a very large one.
  const set = isSigned ? operand : BigInt.asUintN(64, operand);
  const exact = action === 'SET' ? set : old + operand;
  const wrapped = wrap(field, exact);
  if (wrapped === exact || overflow === 'WRAP') return wrapped;
  if (overflow === 'FAIL') return null;
  const highest = (1n << BigInt(isSigned ? bits - 1 : bits)) - 1n;
  return exact > highest ? highest : isSigned ? -highest - 1n : 0n;
}

const lengthFor = (writes: readonly Field[]): number =>
  Math.ceil(writes.reduce((last, { offset, bits }) => Math.max(last, offset + bits), 0) / 8);

function reach(args: Arguments): number {
  if (args.count > REACH_WORDS_MAX) return VALUE_BYTES_MAX;
  const fields = readFields(args);
  return typeof fields === 'string' ? 0 : lengthFor(fields.filter(isWrite));
}

const isWrite = ({ action }: Field): boolean => action !== 'GET';

const bitfield =
  (mayWrite: boolean): Run =>
  (args, keys, out) => {
    if (!keys.charge(WORD_WORK_BYTES * (args.count - 2))) return;
    const fields = readFields(args);
    if (typeof fields === 'string') return out.error(fields);
    const writes = fields.filter(isWrite);
    if (writes.length > 0 && !mayWrite) {
      return out.error('ERR BITFIELD_RO only supports the GET subcommand');
    }
    const key = keys.string(args, 1, true);
    if (key === null) return out.error(WRONG_TYPE_TEXT);
    const length = lengthFor(writes);
    if (length > keys.stringBytesMax) return out.error(TOO_LONG);
    let isChanged = length > keys.length(key);
    if (isChanged) keys.edit(key, length);
    out.array(fields.length);
    for (const field of fields) {
      const span = readSpan(keys, key, field);
      const old = wrap(field, span.number >> span.shift);
      const next = field.action === 'GET' ? old : nextValue(field, old);
      if (next === null) out.null();
      else out.bigint(field.action === 'INCRBY' ? next : old);
      if (next === null || next === old) continue;
      if (!isChanged) keys.edit(key, length);
      isChanged = true;
      keys.write(key, span.at, changedSpan(span, field, old ^ next));
    }
  };

const FIELDS =
  '[GET type offset | SET type offset value | INCRBY type offset increment | OVERFLOW <WRAP | SAT | FAIL> ...]';

// biome-ignore format: a table
export const BITFIELD_COMMANDS = commands('bitmap', SINCE.bitmaps, [
  [`BITFIELD key ${FIELDS}`, -2, GROWS | EXPANDS | SHALLOW, ONE_KEY, bitfield(true),
    'Reads, sets and increments integers of any width in a string', { events: emits('$', 'setbit'), reach }],
  ['BITFIELD_RO key [GET type offset ...]', -2, READS | SHALLOW, ONE_KEY, bitfield(false),
    'Reads integers of any width from a string'],
]);
