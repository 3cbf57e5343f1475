/**
 * The filters of CLIENT LIST and CLIENT KILL, as Valkey has them. They test the fields of a client's
 * line, so they work on the lists of other nodes too.
 */

import type { Arguments } from '../../../commands/arguments.ts';
import { SYNTAX_ERROR_TEXT } from '../../../commands/replies.ts';
import { DATABASES } from '../../../types.ts';
import type { Call } from '../state.ts';
import { NAME_BYTES_MAX } from './connection.ts';

export type ClientFields = Readonly<Record<string, string | number | undefined>>;
export type Test = (client: ClientFields) => boolean;

export interface Filters {
  readonly tests: readonly Test[];
  /** The named clients, if the filters are only ID and SKIPME. Otherwise it is empty. */
  readonly onlyIds: readonly number[];
  /** The names of the filters, such as USER. */
  readonly names: ReadonlySet<string>;
}

/** Makes a test from the value in `word`. A string is an error. */
type Filter = (call: Call, word: number) => Test | string;

const FLAGS = /^[OSMPxbtRBdcuAUreTIiEN]*$/;

/** The result is longer than any field if the word is. */
const textIn = (args: Arguments, word: number): string => args.quoted(word, NAME_BYTES_MAX + 1);
const nameBefore = (args: Arguments, word: number): string => args.text(word - 1).toUpperCase();

const equal =
  (field: string): Filter =>
  ({ args }, word) => {
    const value = textIn(args, word);
    return (client) => value !== '' && client[field] === value;
  };

const atLeast =
  (field: string): Filter =>
  ({ args }, word) => {
    const [name, seconds] = [nameBefore(args, word).toLowerCase(), args.integer(word)];
    if (seconds === null) return `ERR ${name} is not an integer or out of range`;
    if (seconds <= 0) return `ERR ${name} should be greater than 0`;
    return (client) => Number(client[field]) >= seconds;
  };

/** No client is a master or a replica. */
const type: Filter = ({ args }, word) => {
  const wanted = args.oneOf(word, ['NORMAL', 'MASTER', 'PRIMARY', 'REPLICA', 'SLAVE', 'PUBSUB']);
  if (wanted === null) return `ERR Unknown client type '${args.quoted(word)}'`;
  return ({ flags: own }) => wanted === (`${own}`.includes('P') ? 'PUBSUB' : 'NORMAL');
};

const user: Filter = (call, word) =>
  call.accessControl.users.find(textIn(call.args, word)) === null
    ? `ERR No such user '${call.args.quoted(word)}'`
    : equal('user')(call, word);

function unknownLetters(kind: string, args: Arguments, word: number): string {
  const name = nameBefore(args, word);
  const filter = name.startsWith('NOT-') ? name : 'provided';
  return `ERR Unknown ${kind} found in the ${filter} filter: ${args.quoted(word)}`;
}

const flags: Filter = ({ args }, word) => {
  if (!FLAGS.test(textIn(args, word))) return unknownLetters('flags', args, word);
  const letters = [...new Set(textIn(args, word))];
  return ({ flags: own }) => letters.every((letter) => `${own}`.includes(letter));
};

/** No client has a capability, because CLIENT CAPA does not exist here. */
const capabilities: Filter = ({ args }, word) => {
  const letters = textIn(args, word);
  return /^r*$/.test(letters) ? () => letters === '' : unknownLetters('capa', args, word);
};

const database: Filter = ({ args }, word) => {
  const [name, wanted] = [nameBefore(args, word), args.integer(word)];
  if (wanted === null) return `ERR ${name} is not an integer or out of range`;
  if (wanted < 0 || wanted >= DATABASES)
    return `ERR ${name} number should be between 0 and ${DATABASES - 1}`;
  return ({ db }) => Number(db) === wanted;
};

/** A listener on `::` shows a client of IPv4 with a prefix. */
const ip: Filter = ({ args }, word) => {
  const wanted = textIn(args, word);
  const hosts = [wanted, `::ffff:${wanted}`];
  return ({ addr }) => hosts.includes(`${addr}`.replace(/:\d+$/, ''));
};

const negated =
  (filter: Filter): Filter =>
  (call, word) => {
    const test = filter(call, word);
    return typeof test === 'string' ? test : (client) => !test(client);
  };

const NEGATABLE = Object.entries({
  TYPE: type,
  USER: user,
  ADDR: equal('addr'),
  LADDR: equal('laddr'),
  IP: ip,
  NAME: equal('name'),
  'LIB-NAME': equal('lib-name'),
  'LIB-VER': equal('lib-ver'),
  DB: database,
  FLAGS: flags,
  CAPA: capabilities,
});

const FILTERS: ReadonlyMap<string, Filter> = new Map([
  ...NEGATABLE,
  ...NEGATABLE.map(([name, filter]) => [`NOT-${name}`, negated(filter)] as const),
  ['MAXAGE', atLeast('age')],
  ['IDLE', atLeast('idle')],
]);

/** Adds the ids from `from` on, and returns the word after them. A string is an error. */
function readIds(args: Arguments, from: number, ids: Set<number>, isKill: boolean) {
  const fault = isKill ? 'ERR client-id should be greater than 0' : 'ERR Invalid client ID';
  let word = from;
  for (; word < args.count; word++) {
    const id = args.integer(word);
    if (id === null) break;
    if (isKill && id <= 0) return fault;
    ids.add(id);
  }
  return word === from ? fault : word;
}

/** Reads the words from `from` on. Ids add up, and of other filters the last of a kind counts. */
export function readFilters(
  call: Call,
  from: number,
  caller: number,
  isKill: boolean,
): Filters | string {
  const { args } = call;
  const tests = new Map<string, Test>();
  const [ids, otherIds] = [new Set<number>(), new Set<number>()];
  let skipsCaller = isKill;
  for (let word = from; word < args.count;) {
    const name = args.quoted(word++).toUpperCase();
    if (word === args.count) return SYNTAX_ERROR_TEXT;
    if (name.replace(/^NOT-/, '') === 'ID') {
      const next = readIds(args, word, name.startsWith('NOT-') ? otherIds : ids, isKill);
      if (typeof next === 'string') return next;
      word = next;
    } else if (args.is(word - 1, 'SKIPME')) {
      if (args.oneOf(word, ['YES', 'NO']) === null) return SYNTAX_ERROR_TEXT;
      skipsCaller = args.is(word++, 'YES');
    } else {
      const test = FILTERS.get(name)?.(call, word++) ?? SYNTAX_ERROR_TEXT;
      if (typeof test === 'string') return test;
      tests.set(name, test);
    }
  }
  const onlyIds = tests.size + otherIds.size === 0 ? [...ids] : [];
  if (skipsCaller) otherIds.add(call.activity.clients.idOffset + caller);
  if (ids.size > 0) tests.set('ID', ({ id }) => ids.has(Number(id)));
  if (otherIds.size > 0) tests.set('NOT-ID', ({ id }) => !otherIds.has(Number(id)));
  return { tests: [...tests.values()], onlyIds, names: new Set(tests.keys()) };
}

export const passes = (tests: readonly Test[], client: ClientFields): boolean =>
  tests.every((test) => test(client));

/** No value has a space, but a name may have `=`. */
export function fieldsIn(line: string): ClientFields {
  const fields: Record<string, string> = {};
  for (const pair of line.split(' ')) {
    const at = pair.indexOf('=');
    fields[pair.slice(0, at)] = pair.slice(at + 1);
  }
  return fields;
}

export const FILTER_SYNTAX =
  '[ID id [id ...] | NOT-ID id [id ...]] [TYPE type] [USER username] [ADDR address] [LADDR address] [IP ip] [NAME name] ' +
  '[LIB-NAME name] [LIB-VER version] [DB database] [FLAGS flags] [MAXAGE seconds] [IDLE seconds] ' +
  '[SKIPME <YES | NO>]';
