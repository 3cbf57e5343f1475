/** HGETDEL, and the commands on the deadlines of a hash's fields. Replies are those of Valkey 9.1. */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { type ExpiringFields, NO_DEADLINE } from '../../commands/cells/expiring-fields.ts';
import { CELL_PER_WORD, costly } from '../../commands/cells/words.ts';
import { emits, type KeyEvent, keyEvent, NO_EVENTS } from '../../commands/events.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { VALUES_OF_PAIRS } from '../../commands/long-words.ts';
import { LARGE_FIELD, refusesPair } from '../../commands/pairs.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { BLIND, commands, FREES, GROWS, ONE_KEY, READS, type Run } from '../../commands/row.ts';
import {
  invalidTimeText,
  readFlags,
  readTime,
  type TimeUnit,
  UNITS,
} from '../../commands/times.ts';
import { HASH } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { EXPIRY, TX_FLAG } from '../../transaction.ts';
import { fieldsAhead } from './fields.ts';

const WRONG_NUMFIELDS =
  'ERR numfields should be greater than 0 and match the provided number of fields';

/** The replies for one field. */
const FIELD = { MISSING: -2, NO_DEADLINE: -1, UNCHANGED: 0, CHANGED: 1, REMOVED: 2 } as const;

const HSET = keyEvent('h', 'hset');
const HEXPIRE = keyEvent('h', 'hexpire');
const HEXPIRED = keyEvent('h', 'hexpired');
const HPERSIST = keyEvent('h', 'hpersist');

/** The position of FIELDS, which the options precede. Null: it is missing. */
function findFields(args: Arguments, from: number): number | null {
  for (let word = from; word < args.count - 1; word++) if (args.is(word, 'FIELDS')) return word;
  return null;
}

/** The text of an error, unless word `at` is FIELDS, and the next counts the fields that follow. */
function countFault(args: Arguments, at: number, wordsEach = 1, wrong = WRONG_NUMFIELDS) {
  if (!args.is(at, 'FIELDS')) return SYNTAX_ERROR_TEXT;
  const count = args.integer(at + 1);
  if (count === null) return NOT_AN_INTEGER_TEXT;
  return count > 0 && count * wordsEach === args.count - at - 2 ? null : wrong;
}

interface Time {
  readonly word: number;
  readonly unit: TimeUnit;
}

/** Milliseconds, or the text of an error. */
function readMs(args: Arguments, { word, unit }: Time): number | string {
  if (args.integer(word) === null) return NOT_AN_INTEGER_TEXT;
  const ms = readTime(args, word, unit);
  return typeof ms === 'number' && ms >= 0 ? ms : invalidTimeText(args);
}

const deadlineIn = (fields: ExpiringFields, { expiry }: TimeUnit, ms: number): number =>
  expiry === EXPIRY.AT
    ? fields.deadlineAt(ms)
    : Math.min(fields.times.now + ms, Number.MAX_SAFE_INTEGER);

const isPast = ({ times }: ExpiringFields, deadline: number): boolean => deadline <= times.logTime;

const eventOf = (fields: ExpiringFields, deadline: number): KeyEvent =>
  deadline === NO_DEADLINE ? HPERSIST : isPast(fields, deadline) ? HEXPIRED : HEXPIRE;

/** Whether NX, XX, GT and LT allow the change. */
function allows(flags: number, before: number, after: number): boolean {
  const unmet =
    (before === NO_DEADLINE ? TX_FLAG.IF_EXPIRY : TX_FLAG.IF_NO_EXPIRY) |
    (after > before ? 0 : TX_FLAG.IF_LATER) |
    (after < before ? 0 : TX_FLAG.IF_EARLIER);
  return (flags & unmet) === 0;
}

const expire = (unit: TimeUnit): Run =>
  function* (args, keys, out): Job {
    const at = findFields(args, 3);
    if (at === null) return out.error(WRONG_NUMFIELDS);
    const flags = readFlags(args, at);
    if (typeof flags === 'string') return out.error(flags);
    const ms = countFault(args, at) ?? readMs(args, { word: 2, unit });
    if (typeof ms === 'string') return out.error(ms);
    const fields = keys.collection(args, 1, HASH)?.withDeadlines();
    if (fields === undefined) return out.error(WRONG_TYPE_TEXT);
    const deadline = deadlineIn(fields, unit, ms);
    out.array(args.count - at - 2);
    for (let word = at + 2; word < args.count; word++) {
      const field = args.span(word);
      if (!fields.find(field)) out.integer(FIELD.MISSING);
      else if (flags !== 0 && !allows(flags, fields.deadlineOf(field), deadline)) {
        out.integer(FIELD.UNCHANGED);
      } else {
        fields.setDeadline(field, deadline);
        out.integer(isPast(fields, deadline) ? FIELD.REMOVED : FIELD.CHANGED);
      }
      if (keys.isDue) yield;
    }
    keys.nameEvents([eventOf(fields, deadline)]);
  };

function* hpersist(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const fault = countFault(args, 2);
  if (fault !== null) return out.error(fault);
  const fields = keys.collection(args, 1, HASH)?.withDeadlines();
  if (fields === undefined) return out.error(WRONG_TYPE_TEXT);
  out.array(args.count - 4);
  for (let word = 4; word < args.count; word++) {
    const field = args.span(word);
    if (!fields.find(field)) out.integer(FIELD.MISSING);
    else out.integer(fields.persist(field) ? FIELD.CHANGED : FIELD.NO_DEADLINE);
    if (keys.isDue) yield;
  }
  keys.nameEvents([HPERSIST]);
}

const time = (unit: TimeUnit): Run =>
  function* (args, keys, out): Job {
    const fault = countFault(args, 2, 1, SYNTAX_ERROR_TEXT);
    if (fault !== null) return out.error(fault);
    const fields = keys.collection(args, 1, HASH)?.withDeadlines();
    if (fields === undefined) return out.error(WRONG_TYPE_TEXT);
    const { now, clockOffset } = fields.times;
    const [start, least] = unit.expiry === EXPIRY.AT ? [clockOffset, 0] : [now, 1];
    out.array(args.count - 4);
    for (let word = 4; word < args.count; word++) {
      const field = args.span(word);
      const deadline = fields.find(field) ? fields.deadlineOf(field) : null;
      if (deadline === null) out.integer(FIELD.MISSING);
      else if (deadline === NO_DEADLINE) out.integer(FIELD.NO_DEADLINE);
      else out.integer(Math.round(Math.max(least, deadline - start) / unit.ms));
      if (keys.isDue) yield;
    }
  };

/** Options of one group exclude each other. Each may be repeated. */
type Groups = readonly (readonly string[])[];

const TIME_WORDS = ['EX', 'PX', 'EXAT', 'PXAT'] as const;
const GET_OPTIONS: Groups = [[...TIME_WORDS, 'PERSIST']];
const SET_OPTIONS: Groups = [
  [...TIME_WORDS, 'KEEPTTL'],
  ['NX', 'XX'],
  ['FNX', 'FXX'],
];

interface Options {
  /** The option that was given from each of the `Groups`, or null. */
  readonly chosen: readonly (string | null)[];
  readonly time: Time | null;
  /** The position of the word with the first field. */
  readonly first: number;
}

/** The words of HGETEX or HSETEX, or the text of an error. */
function readOptions(args: Arguments, groups: Groups, wordsEach: number): Options | string {
  const at = findFields(args, 2);
  if (at === null) return WRONG_NUMFIELDS;
  const chosen = groups.map((): string | null => null);
  let time: Time | null = null;
  for (let word = 2; word < at; word++) {
    const group = groups.findIndex((names) => args.oneOf(word, names) !== null);
    const name = group < 0 ? null : args.oneOf(word, groups[group]!);
    if (name === null || (chosen[group] ?? name) !== name) return SYNTAX_ERROR_TEXT;
    chosen[group] = name;
    const unit = args.oneOf(word, TIME_WORDS);
    if (unit === null) continue;
    if (++word === at) return SYNTAX_ERROR_TEXT;
    time = { word, unit: UNITS[unit] };
  }
  return countFault(args, at, wordsEach) ?? { chosen, time, first: at + 2 };
}

/** The deadline that the options give, or the text of an error. */
function readDeadline(args: Arguments, fields: ExpiringFields, { time }: Options): number | string {
  if (time === null) return NO_DEADLINE;
  const ms = readMs(args, time);
  return typeof ms === 'string' ? ms : deadlineIn(fields, time.unit, ms);
}

function* hgetdel(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const fault = countFault(args, 2);
  if (fault !== null) return out.error(fault);
  const hash = keys.collection(args, 1, HASH);
  if (hash === null) return out.error(WRONG_TYPE_TEXT);
  const cells = hash.expiring ?? hash.cells;
  out.array(args.count - 4);
  for (let word = 4; word < args.count; word++) {
    if (cells.find(args.span(word))) {
      out.span(cells.value);
      cells.remove();
    } else out.null();
    if (keys.isDue) yield;
  }
}

function* hgetex(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const options = readOptions(args, GET_OPTIONS, 1);
  if (typeof options === 'string') return out.error(options);
  const fields = keys.collection(args, 1, HASH)?.withDeadlines();
  if (fields === undefined) return out.error(WRONG_TYPE_TEXT);
  const deadline = readDeadline(args, fields, options);
  if (typeof deadline === 'string') return out.error(deadline);
  out.array(args.count - options.first);
  for (let word = options.first; word < args.count; word++) {
    const field = args.span(word);
    if (fields.find(field)) {
      out.span(fields.value);
      if (options.chosen[0] !== null) fields.setDeadline(field, deadline);
    } else out.null();
    if (keys.isDue) yield;
  }
  keys.nameEvents([eventOf(fields, deadline)]);
}

function* hsetex(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const options = readOptions(args, SET_OPTIONS, 2);
  if (typeof options === 'string') return out.error(options);
  if (refusesPair(args, keys, options.first, args.count)) return out.error(LARGE_FIELD);
  const [expiry, ifKey, ifFields] = options.chosen;
  const hash = keys.collection(args, 1, HASH);
  if (hash === null) return out.error(WRONG_TYPE_TEXT);
  if (ifKey === (hash.exists ? 'NX' : 'XX')) return out.integer(0);
  const fields = hash.withDeadlines();
  const deadline = readDeadline(args, fields, options);
  if (typeof deadline === 'string') return out.error(deadline);
  for (let word = options.first; ifFields !== null && word < args.count; word += 2) {
    if (fields.find(args.span(word)) !== (ifFields === 'FXX')) return out.integer(0);
    if (keys.isDue) yield;
  }
  for (let word = options.first; word < args.count; word += 2) {
    const field = args.span(word);
    if (isPast(fields, deadline)) {
      if (fields.find(field)) fields.remove();
    } else if (expiry === 'KEEPTTL' && fields.find(field)) fields.setValue(args.span(word + 1));
    else {
      fields.put(field, args.span(word + 1));
      if (deadline !== NO_DEADLINE) fields.setDeadline(field, deadline);
    }
    if (keys.isDue) yield;
  }
  out.integer(1);
  if (deadline === NO_DEADLINE) keys.nameEvents([HSET]);
  else keys.nameEvents(isPast(fields, deadline) ? [HSET, HEXPIRE, HEXPIRED] : [HSET, HEXPIRE]);
}

const FIELDS = 'FIELDS numfields field [field ...]';
const IF = `[NX | XX | GT | LT] ${FIELDS}`;
const TIME = 'EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds';
const READING = { portion: costly(CELL_PER_WORD) };
/** Each command names its events itself. */
const WRITING = { ...READING, events: NO_EVENTS };

// biome-ignore format: a table
export const FIELD_EXPIRY_COMMANDS = commands('hash', SINCE.expiringFields, [
  ['HGETDEL key FIELDS numfields field [field ...]', -5, FREES, ONE_KEY, hgetdel,
    'Returns the values of hash fields, and deletes them', { events: emits('h', 'hdel'), portion: CELL_PER_WORD }],
  [`HEXPIRE key seconds ${IF}`, -6, GROWS, ONE_KEY, expire(UNITS.EX),
    'Sets the time to live of hash fields in seconds', WRITING],
  [`HPEXPIRE key milliseconds ${IF}`, -6, GROWS, ONE_KEY, expire(UNITS.PX),
    'Sets the time to live of hash fields in milliseconds', WRITING],
  [`HEXPIREAT key unix-seconds ${IF}`, -6, GROWS, ONE_KEY, expire(UNITS.EXAT),
    'Sets the expiry of hash fields in Unix seconds', WRITING],
  [`HPEXPIREAT key unix-milliseconds ${IF}`, -6, GROWS, ONE_KEY, expire(UNITS.PXAT),
    'Sets the expiry of hash fields in Unix milliseconds', WRITING],
  [`HPERSIST key ${FIELDS}`, -5, FREES, ONE_KEY, hpersist, 'Removes the expiry of hash fields', WRITING],
  [`HTTL key ${FIELDS}`, -5, READS, ONE_KEY, time(UNITS.EX),
    'Returns the time to live of hash fields in seconds', READING],
  [`HPTTL key ${FIELDS}`, -5, READS, ONE_KEY, time(UNITS.PX),
    'Returns the time to live of hash fields in milliseconds', READING],
  [`HEXPIRETIME key ${FIELDS}`, -5, READS, ONE_KEY, time(UNITS.EXAT),
    'Returns the expiry of hash fields in Unix seconds', READING],
  [`HPEXPIRETIME key ${FIELDS}`, -5, READS, ONE_KEY, time(UNITS.PXAT),
    'Returns the expiry of hash fields in Unix milliseconds', READING],
  [`HGETEX key [${TIME} | PERSIST] ${FIELDS}`, -5, GROWS, ONE_KEY, hgetex,
    'Returns the values of hash fields, and sets or removes their expiry', { ...WRITING, echoesCells: true }],
  [`HSETEX key [NX | XX] [FNX | FXX] [${TIME} | KEEPTTL] FIELDS numfields field value [field value ...]`,
    -6, GROWS | BLIND, ONE_KEY, hsetex, 'Sets hash fields and their expiry', { ...WRITING, mayBeLong: VALUES_OF_PAIRS }],
], { cellsAhead: fieldsAhead });
