/** The commands that set or read the deadlines of a hash's fields. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { NEVER } from '../key-space.ts';
import { deadlineIn, optionsIn, UNITS } from './expiry.ts';
import { OpenHash } from './hash-value.ts';
import { WRONG_NUMFIELDS } from './hashes.ts';
import { fail, integer, type Rows, type Run, SYNTAX, upper } from './row.ts';

/** Splits the words at FIELDS, and checks the number behind it. */
function split<Options>(words: string[], read: (options: string[]) => Options, wordsEach = 1) {
  const at = words.slice(0, -1).findIndex((word) => upper(word) === 'FIELDS');
  if (at < 0) fail(WRONG_NUMFIELDS);
  const options = read(words.slice(0, at));
  const fields = words.slice(at + 2);
  const isCounted = integer(words[at + 1]!) * BigInt(wordsEach) === BigInt(fields.length);
  return isCounted && fields.length > 0 ? { options, fields } : fail(WRONG_NUMFIELDS);
}

/** Zero is a valid time, and nothing below it. */
function fieldDeadline(draft: Draft, command: string, unit: string, word: string): number {
  if (integer(word) === 0n) return draft.deadline(0n, unit.endsWith('AT'));
  if (integer(word) < 0n) fail(`invalid expire time in '${command}' command`);
  return deadlineIn(draft, { command, unit, word });
}

const expire =
  (command: string, unit: string): Run =>
  (draft, key, word, ...rest) => {
    const { options, fields } = split(rest, optionsIn);
    const after = fieldDeadline(draft, command, unit, word);
    return new OpenHash(draft, key).change((hash) =>
      fields.map((name) => {
        if (hash.get(name) === null) return -2;
        const before = hash.value.deadlineOf(name);
        if (options.has(before === NEVER ? 'XX' : 'NX')) return 0;
        if (options.has('GT') ? after <= before : options.has('LT') && after >= before) return 0;
        return hash.expire(name, after) ? 1 : 2;
      }),
    );
  };

const hpersist: Run = (draft, key, keyword, count, ...names) => {
  if (upper(keyword) !== 'FIELDS') fail(SYNTAX);
  if (integer(count) !== BigInt(names.length)) fail(WRONG_NUMFIELDS);
  return new OpenHash(draft, key).change((hash) =>
    names.map((name) => {
      if (hash.get(name) === null) return -2;
      return hash.value.deadlines.has(name) ? hash.expire(name, NEVER) : -1;
    }),
  );
};

const time =
  (unit: string): Run =>
  (draft, key, keyword, count, ...names) => {
    if (upper(keyword) !== 'FIELDS') fail(SYNTAX);
    if (integer(count) !== BigInt(names.length)) fail(SYNTAX);
    const hash = new OpenHash(draft, key);
    return names.map((name) => {
      if (hash.get(name) === null) return -2;
      const field = { deadline: hash.value.deadlineOf(name) };
      const ms = unit.endsWith('AT') ? draft.expiryTime(field) : draft.timeToLive(field);
      return ms < 0 ? ms : Math.round(ms / (unit.startsWith('E') ? 1000 : 1));
    });
  };

/** Each option with its operand. Two different ones of a group are an error. */
function optionsAmong(groups: string[][], words: string[]): Map<string, string> {
  const options = new Map<string, string>();
  while (words.length > 0) {
    const name = upper(words.shift());
    const group = groups.find((names) => names.includes(name)) ?? fail(SYNTAX);
    if (group.some((other) => other !== name && options.has(other))) fail(SYNTAX);
    options.set(name, UNITS.includes(name) ? (words.shift() ?? fail(SYNTAX)) : '');
  }
  return options;
}

function deadlineBy(draft: Draft, command: string, options: Map<string, string>): number {
  const unit = UNITS.find((it) => options.has(it));
  return unit === undefined ? NEVER : fieldDeadline(draft, command, unit, options.get(unit)!);
}

const hgetex: Run = (draft, key, ...rest) => {
  const { options, fields } = split(rest, (words) => optionsAmong([[...UNITS, 'PERSIST']], words));
  return new OpenHash(draft, key).change((hash) => {
    const deadline = deadlineBy(draft, 'hgetex', options);
    return fields.map((name) => {
      const value = hash.get(name);
      if (value !== null && options.size > 0) hash.expire(name, deadline);
      return value;
    });
  });
};

const SET_OPTIONS = [
  ['NX', 'XX'],
  ['FNX', 'FXX'],
  [...UNITS, 'KEEPTTL'],
];

const hsetex: Run = (draft, key, ...rest) => {
  const { options, fields } = split(rest, (words) => optionsAmong(SET_OPTIONS, words), 2);
  const names = fields.filter((_, at) => at % 2 === 0);
  return new OpenHash(draft, key).change((hash) => {
    if (options.has(draft.find(key) === null ? 'XX' : 'NX')) return 0;
    const deadline = deadlineBy(draft, 'hsetex', options);
    if (names.some((name) => options.has(hash.get(name) === null ? 'FXX' : 'FNX'))) return 0;
    for (const [at, name] of names.entries()) {
      if (deadline > draft.time) hash.set(name, fields[2 * at + 1]!, options.has('KEEPTTL'));
      if (deadline !== NEVER) hash.expire(name, deadline);
    }
    return 1;
  });
};

export const FIELD_EXPIRY_ROWS: Rows = {
  HEXPIRE: [-6, 'write', expire('hexpire', 'EX'), SINCE.expiringFields],
  HPEXPIRE: [-6, 'write', expire('hpexpire', 'PX'), SINCE.expiringFields],
  HEXPIREAT: [-6, 'write', expire('hexpireat', 'EXAT'), SINCE.expiringFields],
  HPEXPIREAT: [-6, 'write', expire('hpexpireat', 'PXAT'), SINCE.expiringFields],
  HPERSIST: [-5, 'free', hpersist, SINCE.expiringFields],
  HTTL: [-5, 'read', time('EX'), SINCE.expiringFields],
  HPTTL: [-5, 'read', time('PX'), SINCE.expiringFields],
  HEXPIRETIME: [-5, 'read', time('EXAT'), SINCE.expiringFields],
  HPEXPIRETIME: [-5, 'read', time('PXAT'), SINCE.expiringFields],
  HGETEX: [-5, 'write', hgetex, SINCE.expiringFields],
  HSETEX: [-6, 'write', hsetex, SINCE.expiringFields],
};
