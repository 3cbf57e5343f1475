/** Reads keys from Redis again, where replaying its commands would not give, or has not given, the same value. */

import { storeCommand } from '../../core/apply/table.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { Words } from '../../core/features/talk.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { VALUE_BYTES_MAX } from '../../core/types.ts';
import { argumentsOf } from '../batcher.ts';
import { CollectionCommands, type Template } from '../commands.ts';
import { isModuleType } from '../follow/module-data.ts';
import { copiesOf, type Unit } from '../follow/units.ts';
import { WIDEST } from '../limits.ts';
import { KeyChanged } from '../pages.ts';
import type { Part, RangePart } from '../parts.ts';
import { CHANGED, type Expiry, type KeyReader } from '../reader.ts';
import { keyWordsOf } from '../replayed/effects.ts';
import { type Change, createsDocument, dependsOnJsonModule } from '../replayed/stream-words.ts';
import { joinRanges } from '../string-ranges.ts';
import { refusalOf } from './advice.ts';
import type { Source } from './source.ts';

/** A key is replaced in one transaction, because later commands could fail on a part of it. */
const UNIT = { BYTES_MAX: 12 * 1024 * 1024, COMMANDS_MAX: 20_000 };
/** What a word takes in a transaction beside its bytes, or what a number takes. */
const WORD_BYTES = { HEAD: 4, NUMBER: 20 };
const PAGE_DOCUMENTS = 32;

/** For each key: the commands that replace its copy, or why there are none. */
type Rewrites = Map<string, Words[] | string>;

/** Yields a few megabytes at a time. The copy of a key that Redis lacks is removed. */
export async function* rewritesOf(
  reader: KeyReader,
  keys: readonly string[],
  skipsModuleData: boolean,
): AsyncGenerator<Rewrites> {
  const gone = new Set(keys);
  const found = (key: Uint8Array): string => {
    gone.delete(latin1(key));
    return latin1(key);
  };
  for await (const { items, large, skipped } of reader.batchesOf(keys.map(latin1Bytes))) {
    const rewrites: Rewrites = new Map();
    for (const { key, type, reason } of skipped)
      if (!skipsModuleData || !isModuleType(type)) rewrites.set(found(key), reason);
    for (const { key, parts, expiry } of items)
      rewrites.set(found(key), await rewriteOf(key, parts, async () => expiry));
    if (rewrites.size > 0) yield rewrites;
    for (const { key, parts } of large)
      yield new Map([[found(key), await rewriteOf(key, parts, () => reader.expiryOf(key))]]);
  }
  if (gone.size > 0) yield new Map([...gone].map((key) => [key, [['DEL', key]]]));
}

async function rewriteOf(
  key: Uint8Array,
  parts: Iterable<Part> | AsyncIterable<Part>,
  readExpiry: () => Promise<Expiry | null | 'gone'>,
): Promise<Words[] | string> {
  const [commands, collection]: [Words[], CollectionCommands] = [
    [['DEL', key]],
    new CollectionCommands(),
  ];
  let [bytes, longBytes] = [0, 0];
  const ranges: RangePart[] = [];
  const add = (templates: Iterable<Template>): void => {
    for (const template of templates) {
      commands.push(template.map((word) => word ?? key));
      for (const word of commands.at(-1)!) {
        const size = word instanceof Uint8Array ? word.length : WORD_BYTES.NUMBER;
        if (size > VALUE_BYTES_MAX) longBytes += size;
        else bytes += WORD_BYTES.HEAD + size;
      }
    }
  };
  try {
    for await (const part of parts) {
      // No command lists those messages.
      if (part.type === 'stream' && part.head?.idempotence) return 'it remembers idempotent XADDs';
      if ('offset' in part) ranges.push(part);
      else add(collection.of(part));
      if (
        bytes > UNIT.BYTES_MAX ||
        longBytes > WIDEST.value.bytes ||
        commands.length > UNIT.COMMANDS_MAX
      )
        return 'it does not fit into one transaction';
    }
  } catch (error) {
    if (error instanceof KeyChanged) return CHANGED;
    throw error;
  }
  add(ranges.length > 0 ? [['SET', null, joinRanges(ranges)]] : collection.last());
  const expiry = await readExpiry();
  if (expiry === 'gone') return CHANGED;
  if (expiry === null) return commands;
  const readAt = BigInt(Math.round(performance.timeOrigin + expiry.readAt));
  return [...commands, ['PEXPIREAT', key, expiry.at ?? readAt + expiry.leftMs]];
}

/**
 * Valkey's JSON module gives paths other meanings than Redis and a cluster do. So its changes of a key
 * give way to one JSON.SET of the document that the server has now.
 *
 * That may be the result of later commands, which follow too. A document that was renamed meanwhile, or
 * that is left out to bound the units, is repaired by its comparison (key-comparer.ts).
 */
export async function withWholeDocuments(all: Iterable<Unit>, source: Source): Promise<Unit[]> {
  /** The last change of each key, and the commands that take its place. */
  const latest = new Map<string, { key: Uint8Array; database: number; changes: Change[] }>();
  const replacementsOf = (change: Change): Change[][] =>
    keyWordsOf(change).map((word) => {
      const { args, database } = change;
      const [key, changes]: [Uint8Array, Change[]] = [args.view(word), []];
      // Later commands may need the key, even if it is gone by now.
      if (createsDocument(change, word))
        changes.push(settingOf(key, args.view(word + 2), 'NX', database));
      latest.set(`${database} ${args.text(word)}`, { key, database, changes });
      return changes;
    });
  const units = copiesOf(all).map(({ changes, mark }) => ({
    pieces: changes.flatMap((change) =>
      dependsOnJsonModule(change) ? replacementsOf(change) : [[change]],
    ),
    mark,
  }));
  let bytes = 0;
  for (const [database, places] of Map.groupBy(latest.values(), (it) => it.database)) {
    await source.select(database);
    while (places.length > 0 && bytes < VALUE_BYTES_MAX) {
      const page = places.splice(0, PAGE_DOCUMENTS);
      const replies = await source.send(page.map(({ key }) => ['JSON.GET', key]));
      for (const [at, reply] of replies.entries()) {
        if (reply.kind === '-' && textOf(reply)!.startsWith('NOPERM'))
          throw refusalOf(source.name, 'JSON.GET', textOf(reply)!);
        if (reply.kind === '-' || reply.value === null) continue;
        bytes += reply.value.length;
        const { key, changes } = page[at]!;
        if (bytes <= VALUE_BYTES_MAX) changes.push(settingOf(key, reply.value, 'XX', database));
      }
    }
  }
  return units.map(({ pieces, mark }) => ({ changes: pieces.flat(), mark }));
}

function settingOf(key: Uint8Array, json: Uint8Array, condition: string, database: number): Change {
  const args = argumentsOf(['JSON.SET', key, '$', json, condition]);
  return { args, command: storeCommand(args)!, database };
}
