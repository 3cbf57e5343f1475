/** BITFIELD reads and changes integers of any width at any bit of a string. */
import { parseI64 } from '../../base/text.ts';
import { COMMANDS_LEVEL } from '../settings.ts';
import type { Arguments } from './arguments.ts';
import { BAD_OFFSET, bitAt, copyWithRoom, isOffset, putBit, TOO_LONG } from './bitmaps.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT } from './replies.ts';
import { commands, EXPANDS, GROWS, ONE_KEY, READS, type Run } from './row.ts';

const WORDS = { GET: 3, SET: 4, INCRBY: 4, OVERFLOW: 2 } as const;
const OVERFLOWS = ['WRAP', 'SAT', 'FAIL'] as const;
const BAD_TYPE =
  'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.';
/** Reading or writing a field costs about as much as copying this many bytes. */
const FIELD_WORK_BYTES = 1024;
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
  for (let word = 2; word < args.count; ) {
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

function valueOfField(bytes: Uint8Array, field: Field): bigint {
  let value = 0n;
  for (let bit = 0; bit < field.bits; bit++) {
    const at = field.offset + bit;
    value = (value << 1n) | (at < 8 * bytes.length ? BigInt(bitAt(bytes, at)) : 0n);
  }
  return wrap(field, value);
}

function putField(bytes: Uint8Array, { bits, offset }: Field, value: bigint): void {
  for (let bit = 0; bit < bits; bit++) {
    putBit(bytes, offset + bit, Number((value >> BigInt(bits - 1 - bit)) & 1n));
  }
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

const bitfield =
  (mayWrite: boolean): Run =>
  (args, keys, out) => {
    const fields = readFields(args);
    if (typeof fields === 'string') return out.error(fields);
    const writes = fields.filter(({ action }) => action !== 'GET');
    if (writes.length > 0 && !mayWrite) {
      return out.error('ERR BITFIELD_RO only supports the GET subcommand');
    }
    const key = keys.string(args, 1);
    const before = keys.bytes(key);
    const copied = writes.length > 0 ? before.length : 0;
    if (!keys.charge(FIELD_WORK_BYTES * fields.length + copied)) return;
    const end = writes.reduce((last, { offset, bits }) => Math.max(last, offset + bits), 0);
    const bytes = writes.length > 0 ? copyWithRoom(before, end) : before;
    if (bytes === null) return out.error(TOO_LONG);
    let isChanged = bytes.length > before.length;
    out.array(fields.length);
    for (const field of fields) {
      const old = valueOfField(bytes, field);
      const next = field.action === 'GET' ? old : nextValue(field, old);
      if (next === null) out.null();
      else out.bigint(field.action === 'INCRBY' ? next : old);
      if (next === null || next === old) continue;
      putField(bytes, field, next);
      isChanged = true;
    }
    if (isChanged) keys.change(key, bytes);
  };

const FIELDS =
  '[GET type offset | SET type offset value | INCRBY type offset increment | OVERFLOW <WRAP | SAT | FAIL> ...]';

// biome-ignore format: a table
export const BITFIELD_COMMANDS = commands('bitmap', COMMANDS_LEVEL, [
  [`BITFIELD key ${FIELDS}`, -2, GROWS | EXPANDS, ONE_KEY, bitfield(true),
    'Reads, sets and increments integers of any width'],
  ['BITFIELD_RO key [GET type offset ...]', -2, READS, ONE_KEY, bitfield(false),
    'Reads integers of any width'],
]);
