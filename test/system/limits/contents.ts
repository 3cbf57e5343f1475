/** Reduces what a restore must bring back to one checksum for each key, whatever the number of groups. */
import { crc32 } from 'node:zlib';
import { type Item, itemsOf } from '../../../src/backup/contents.ts';
import { partsOf } from '../../../src/backup/restore/parts.ts';
import type { StoreState } from '../../../src/core/engine/state.ts';
import { etcdItemsOf } from '../../../src/core/features/etcd/holding.ts';
import { librariesOf } from '../../../src/core/features/scripts/functions/holding.ts';
import { scriptsOf } from '../../../src/core/features/scripts/holding.ts';
import { TX_BYTES_MAX } from '../../../src/core/transaction.ts';
import { KEY_BYTES_MAX } from '../../../src/core/types.ts';
import type { StreamPart } from '../../../src/transfer/parts.ts';

type Fact = readonly (Uint8Array | string | number | null)[];

const SHOWN_BYTES = 40;

const checksumOf = (fact: Fact): number =>
  fact.reduce<number>((crc, it) => {
    const word = it instanceof Uint8Array ? it : `${it}`;
    const start = (crc + word.length + 1) >>> 0;
    return word.length === 0 ? start : crc32(word, start);
  }, 0);

/** A restore may leave such a pair out. Only levels below 6 store one. */
const fillsRequest = (first: Uint8Array, second: Uint8Array): boolean =>
  first.length + second.length > TX_BYTES_MAX - 2 * KEY_BYTES_MAX;

function nameOf(bytes: Uint8Array): string {
  const start = JSON.stringify(String.fromCharCode(...bytes.subarray(0, SHOWN_BYTES)));
  return bytes.length <= SHOWN_BYTES
    ? start
    : `${start}… (${bytes.length} bytes, CRC ${crc32(bytes)})`;
}

/** It leaves out what has expired at `time`, leases with their keys, and keys above the limit. */
export function contentsOf(states: readonly StoreState[], time: number): Map<string, string> {
  const contents = new Map<string, string>();
  for (const state of states) {
    for (const item of itemsOf(state, time, () => true)) {
      if (item.isLeased || item.key.length > KEY_BYTES_MAX) continue;
      let [count, sum] = [0, 0];
      for (const fact of factsOf(item, time))
        [count, sum] = [count + 1, (sum + checksumOf(fact)) >>> 0];
      if (count === 0) continue;
      contents.set(
        `the key ${nameOf(item.key)} of database ${item.database}`,
        `${count} parts with the checksum ${sum} and the expiry ${item.expiresAt}`,
      );
    }
    for (const { key, value, create, mod, count, isLeased } of etcdItemsOf(state)) {
      if (!isLeased)
        contents.set(
          `etcd's key ${nameOf(key)}`,
          `the checksum ${checksumOf([value, create, mod, count])}`,
        );
    }
    // A cluster may drop the scripts that only EVAL has loaded.
    const pinned = scriptsOf(state).flatMap(({ source, place }) => (place === 0 ? [source] : []));
    for (const source of pinned) contents.set(`the script ${nameOf(source)}`, 'its source');
  }
  for (const source of librariesOf(states[0]!))
    contents.set(`the library ${nameOf(source)}`, 'its source');
  return contents;
}

/** The order of the facts does not matter, because that of a hash depends on its cluster. */
function* factsOf({ value }: Item, time: number): Generator<Fact> {
  if (value instanceof Uint8Array) return yield [value];
  let rank = 0;
  for (const part of partsOf(value)) {
    if (part.type === 'stream') {
      yield* streamFacts(part);
      continue;
    }
    if ('value' in part) return yield [part.type, part.value];
    if ('offset' in part) {
      yield [part.length, part.offset, part.bytes];
      continue;
    }
    if ('chunk' in part) {
      yield [part.type, part.chunk];
      continue;
    }
    const { type, elements } = part;
    const width = type === 'hash' || type === 'zset' ? 2 : 1;
    for (let at = 0; at < elements.length; at += width) {
      const expiresAt = part.type === 'hash' ? (part.expiresAt?.[at / 2] ?? null) : null;
      if (expiresAt !== null && expiresAt < time) continue;
      if (type === 'hash' && fillsRequest(elements[at]!, elements[at + 1]!)) continue;
      yield [type, type === 'list' ? rank++ : expiresAt, ...elements.slice(at, at + width)];
    }
  }
}

/** A restore writes pending entries with XCLAIM, which takes no time in the future. So their times may differ. */
function* streamFacts({ head, entries, pending }: StreamPart): Generator<Fact> {
  if (head !== null) yield [head.lastId, head.entriesAdded, head.maxDeletedId];
  for (const { name, lastId, entriesRead, consumers } of head?.groups ?? []) {
    const group = checksumOf([name]);
    yield [group, lastId, entriesRead];
    for (const consumer of consumers) if (!fillsRequest(name, consumer)) yield [group, consumer];
  }
  for (const { id, fields } of entries) yield [id, ...fields];
  // Many pending entries share a name, which may be large.
  const names = new Set(pending.flatMap(({ group, consumer }) => [group, consumer]));
  const checksums = new Map([...names].map((name) => [name, checksumOf([name])]));
  for (const { id, group, consumer, deliveries } of pending) {
    if (fillsRequest(group, consumer)) continue;
    yield [id, checksums.get(group)!, checksums.get(consumer)!, deliveries];
  }
}

/** The first difference in a sentence, or null. */
export function differenceOf(
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): string | null {
  for (const [name, content] of before) {
    if (!after.has(name)) return `${name} is missing`;
    if (after.get(name) !== content)
      return `${name} had ${content}, and now has ${after.get(name)}`;
  }
  for (const name of after.keys()) if (!before.has(name)) return `${name} is new`;
  return null;
}
