/** Derives from a row's syntax the ways to write its command: bare, and with each option. */
import { createHash } from 'node:crypto';
import type { Command } from '../../../src/core/commands/row.ts';
import { type Argument, argumentsOf } from '../../../src/core/protocol/resp/syntax.ts';

export interface Slot {
  /** Only an `open` slot may take other words than `word`. */
  readonly kind: 'fixed' | 'key' | 'open';
  readonly name: string;
  readonly word: string;
  /** The slots that repeat are next to each other. */
  readonly repeats: boolean;
}

export type Form = readonly Slot[];

/** Words for the placeholders for which `1` is invalid, or selects little. A form is made for each. */
const WORDS: Readonly<Record<string, readonly string[]>> = {
  classes: ['e'],
  access: ['RW'],
  command: ['MGET'],
  cursor: ['0'],
  end: ['-1'],
  'error-rate': ['0.01', '1e-18'],
  'field-type': ['TAG'],
  'key-digest': ['0'.repeat(64)],
  language: ['german'],
  numkeys: ['0'],
  path: ['$..a'],
  'password-rule': ['resetpass'],
  protover: ['3'],
  setting: ['hash-max-listpack-entries'],
  start: ['0'],
  stop: ['-1'],
  timeout: ['0.001'],
  type: ['i64', 'normal', 'string'],
  username: ['default'],
};

/** Makes an interval of ids, members or scores select everything. */
function widened(command: string, slot: Slot): Slot {
  if (command.startsWith('x')) return slot.word === '-1' ? fixed('+') : slot;
  if (!command.startsWith('z') || !['min', 'max'].includes(slot.name)) return slot;
  return fixed((slot.name === 'min' ? '-' : '+') + (command.includes('lex') ? '' : 'inf'));
}

/** A form's keys reach it as arguments. */
export const SCRIPT = "return ARGV[1] and redis.call('get', ARGV[1])";

/** The same for placeholders that are also tried with the largest words. */
const OPEN_WORDS: Readonly<Record<string, string>> = {
  digest: '0123456789abcdef',
  // The longest lease is a little longer.
  milliseconds: '1000000000000',
  pattern: '*',
  script: SCRIPT,
  sha1: createHash('sha1').update(SCRIPT).digest('hex'),
};

/** In any unit, as a duration or as a time, it keeps the key alive. */
const FAR_TIME = '4000000000000';

export const fixed = (word: string): Slot => ({ kind: 'fixed', name: word, word, repeats: false });

/** The first form has the first choice for each part. Each other one differs in one part. */
function formsOfSequence(parts: readonly Argument[]): Form[] {
  const choices = parts.map(formsOfArgument);
  const withChoice = (varied: number, choice: Form): Form =>
    choices.flatMap((forms, part) => (part === varied ? choice : forms[0]!));
  const others = choices.flatMap((forms, part) => forms.slice(1).map((it) => withChoice(part, it)));
  return [withChoice(-1, []), ...others];
}

function formsOfArgument(argument: Argument): Form[] {
  const { token, isOptional, isMultiple } = argument;
  const own = token === 'BLOCK' ? [[fixed('1')]] : formsWithoutToken(argument);
  const forms = own.map((form) => [
    ...(token === null ? [] : [fixed(token)]),
    ...form.map((slot) => ({ ...slot, repeats: slot.repeats || isMultiple })),
  ]);
  return isOptional ? [[], ...forms] : forms;
}

function formsWithoutToken({ type, name, parts }: Argument): Form[] {
  switch (type) {
    case 'pure-token':
      return [[]];
    case 'oneof':
      return parts.flatMap(formsOfArgument);
    case 'block':
      return formsOfSequence(parts);
    case 'key':
      return [[{ kind: 'key', name, word: name, repeats: false }]];
    default: {
      const word = OPEN_WORDS[name] ?? (name.endsWith('seconds') ? FAR_TIME : '1');
      return (
        WORDS[name]?.map((it) => [fixed(it)]) ?? [[{ kind: 'open', name, word, repeats: false }]]
      );
    }
  }
}

/** Node 1 is a member, and must stay one. */
const withoutMember = (command: string, slot: Slot): Slot =>
  command.startsWith('member|') && slot.name === 'id' ? { ...slot, word: '99' } : slot;

/** Unlike the blocking commands, WAIT and CLIENT PAUSE take whole milliseconds. A pause would hold the test. */
const inOwnUnit = (command: string, slot: Slot): Slot =>
  /^wait|pause$/.test(command) && slot.word === '0.001'
    ? fixed(command.endsWith('pause') ? '0' : '1')
    : slot;

/** Only the root can be set in a new key. */
const atRoot = (command: string, slot: Slot): Slot =>
  /^json\.m?set$/.test(command) && slot.word === '$..a' ? { ...slot, name: '$', word: '$' } : slot;

export function formsOf({ name, syntax, arity, keys, group }: Command<unknown>): Form[] {
  const isKeyCount = (at: number): boolean => at === keys[3] && group !== 'scripting';
  const [first, last, step] = keys;
  const isKey = (at: number, length: number): boolean =>
    first > 0 &&
    at >= first &&
    at <= (last < 0 ? length + last : last) &&
    (at - first) % step === 0;
  return formsOfSequence(argumentsOf(syntax))
    .map((form) => [...name.toUpperCase().split('|').map(fixed), ...form])
    .filter(({ length }) => (arity < 0 ? length >= -arity : length === arity))
    .map((form) =>
      form.map((slot, at) =>
        slot.kind === 'key' || isKey(at, form.length)
          ? { ...slot, kind: 'key', word: `key:${at}` }
          : isKeyCount(at)
            ? { ...fixed('1'), name: 'numkeys' }
            : widened(name, withoutMember(name, inOwnUnit(name, atRoot(name, slot)))),
      ),
    );
}

export const wordsOf = (form: Form): string[] => form.map(({ word }) => word);

export const keysOf = (form: Form): string[] => wordsOf(form.filter(({ kind }) => kind === 'key'));

export const textOf = (form: Form): string =>
  form.map(({ name, repeats }) => (repeats ? `${name}…` : name)).join(' ');

/** These placeholders hold the number of repetitions. */
export const COUNTS = ['numfields', 'numids', 'numkeys', 'numvertices'];

export type WordOf = (slot: Slot, time: number) => string;

/** The command with `times` repetitions of each repeated part. `wordOf` chooses the words in each. */
export function withRepeats(form: Form, times: number, wordOf: WordOf): string[] {
  // After STREAMS, all keys come before all ids.
  const hasLists = form.some(({ word }) => word === 'STREAMS');
  const words: string[] = [];
  for (let from = 0, to = 1; from < form.length; from = to++) {
    const { name, word, repeats } = form[from]!;
    if (!repeats) {
      words.push(COUNTS.includes(name) ? `${times}` : word);
      continue;
    }
    while (!hasLists && form[to]?.repeats) to++;
    const part = form.slice(from, to);
    for (let time = 0; time < times; time++)
      for (const slot of part) words.push(wordOf(slot, time));
  }
  return words;
}
