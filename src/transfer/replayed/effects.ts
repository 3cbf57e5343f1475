/** Replaces a command whose keys lie in several groups by the `effect` in its row. */

import { asciiBytes } from '../../base/text.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { someKey } from '../../core/commands/row.ts';
import type { Words } from '../../core/features/talk.ts';
import { type Change, targetDatabaseOf, wordsOf } from './stream-words.ts';

/**
 * It yields reads of the keys as they were before the command, and gets each reply's bytes, or null.
 * It returns the commands.
 */
type Steps = Generator<readonly [string, Uint8Array, ...string[]], Words[], Uint8Array | null>;

/** Where the target cluster places keys. */
export interface KeyPlaces {
  groupOf(key: Uint8Array): number;
  /** A name that starts with this text reaches the key's group with some tag after it. */
  startOf(key: Uint8Array): string;
}

export interface Effect {
  /** The key that changes. */
  readonly key: Uint8Array;
  readonly database: number;
  /** The keys of other groups that it reads. */
  readonly inputs: readonly Uint8Array[];
  readonly commands: Words[] | Steps;
}

export function keyWordsOf({ command, args }: Change): number[] {
  const words: number[] = [];
  someKey(command, args, (_, word) => words.push(word) < 0);
  return words;
}

/** Null: only the source knows, as for a script. The stream has only commands that took effect. */
export function effectsOf(change: Change, places: KeyPlaces): Effect[] | null {
  const { args, command, database } = change;
  const [one, two] = [args.view(1), args.view(2)];
  const plain = (key: Uint8Array, ...words: Words): Effect => ({
    key,
    database,
    inputs: [],
    commands: [words],
  });
  const forKeys = (effect: (key: Uint8Array, word: number) => Words): Effect[] =>
    keyWordsOf(change).map((word) => plain(args.view(word), ...effect(args.view(word), word)));
  switch (command.effect) {
    case null:
      return null;
    case 'deletes':
      return forKeys((key) => ['DEL', key]);
    case 'sets': {
      const lastValue = keyWordsOf(change).at(-1)! + 1;
      const options = wordsOf(args).filter(
        (_, word) => word > lastValue && args.oneOf(word, ['NX', 'XX']) === null,
      );
      return forKeys((key, word) => ['SET', key, args.view(word + 1), ...options]);
    }
    case 'sets-paths':
      return forKeys((key, word) => ['JSON.SET', key, args.view(word + 1), args.view(word + 2)]);
    case 'moves-member':
      return [plain(two, 'SADD', two, args.view(3)), plain(one, 'SREM', one, args.view(3))];
    case 'renames':
      return [copying(one, two, database), plain(one, 'DEL', one)];
    case 'copies':
      return [copying(one, two, targetDatabaseOf(change))];
    case 'moves-element': {
      const hasSides = args.count > 4;
      const fromLeft = hasSides && args.is(3, 'LEFT');
      const push = hasSides && args.is(4, 'RIGHT') ? 'RPUSH' : 'LPUSH';
      const steps = function* (): Steps {
        const value = yield ['LINDEX', one, fromLeft ? '0' : '-1'];
        return value === null ? [] : [[push, two, value]];
      };
      return [
        { key: two, database, inputs: [one], commands: steps() },
        plain(one, fromLeft ? 'LPOP' : 'RPOP', one),
      ];
    }
    case 'stores-first':
      return [computing(change, keyWordsOf(change)[0]!, places)];
    case 'stores-last':
      return [computing(change, keyWordsOf(change).at(-1)!, places)];
  }
}

function copying(from: Uint8Array, key: Uint8Array, database: number): Effect {
  function* steps(): Steps {
    const dump = yield ['DUMP', from];
    if (dump === null) return [];
    const expiresAt = latin1((yield ['PEXPIRETIME', from])!);
    return [['RESTORE', key, expiresAt === '-1' ? 0 : expiresAt, dump, 'REPLACE', 'ABSTTL']];
  }
  return { key, database, inputs: [from], commands: steps() };
}

/** The command runs in its target's group, on copies of the other groups' keys that it removes again. */
function computing(change: Change, target: number, { groupOf, startOf }: KeyPlaces): Effect {
  const { args, database } = change;
  const key = args.view(target);
  const foreign = keyWordsOf(change).filter((word) => groupOf(args.view(word)) !== groupOf(key));
  function* steps(): Steps {
    const start = startOf(key);
    let tag = 0;
    while (groupOf(asciiBytes(`${start}{${tag}}`)) !== groupOf(key)) tag++;
    const words: Words[number][] = wordsOf(args);
    const copies: Words[] = [];
    for (const word of foreign) {
      words[word] = `${start}{${tag}}\0follow:${word}`;
      const value = yield ['DUMP', args.view(word)];
      if (value !== null) copies.push(['RESTORE', words[word], 0, value]);
    }
    return [...copies, words, ['DEL', ...foreign.map((word) => words[word]!)]];
  }
  return { key, database, inputs: foreign.map((word) => args.view(word)), commands: steps() };
}
