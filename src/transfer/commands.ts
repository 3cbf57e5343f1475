/** The commands that build a collection or a long string from its parts. */

import type { Word } from '../../clients/js/apex_kv.mjs';
import { chunkedTypeNamed, wholeTypeNamed } from '../core/apply/data-types.ts';
import { FIRST_ITERATOR } from '../core/features/data-type.ts';
import {
  idNumber,
  type Part,
  type PendingEntry,
  type StreamHead,
  type StreamPart,
} from './parts.ts';
import { idempotenceWords, reorderingWords } from './stream-state.ts';

/** Stands for the key, which is chosen only when the command is sent. */
export const KEY = null;

export type Template = readonly (Word | typeof KEY)[];

const COMMAND_BYTES = 256 * 1024;
const COMMAND_WORDS = 1000;
const ADDING = { list: 'RPUSH', set: 'SADD', hash: 'HSET', zset: 'ZADD' } as const;

export class CollectionCommands {
  #head: StreamHead | null = null;
  #hasEntries = false;
  /** The number of the next chunk or range. Only that of the first one matters. */
  #iterator = FIRST_ITERATOR;
  readonly #released: PendingEntry[] = [];

  *of(part: Part): Generator<Template> {
    if ('offset' in part) {
      // The last byte comes first. It gives the string its length, and fails at once if that is too much.
      if (this.#iterator++ === FIRST_ITERATOR) yield ['SETRANGE', KEY, part.length - 1, '\0'];
      return yield ['SETRANGE', KEY, part.offset, part.bytes];
    }
    if (part.type === 'string') return yield ['SET', KEY, part.value];
    if (part.type === 'stream') return yield* this.#ofStream(part);
    if ('value' in part) return yield wholeTypeNamed(part.type)!.writeCommand(KEY, part.value);
    if ('chunk' in part) {
      return yield [chunkedTypeNamed(part.type)!.loadCommand, KEY, this.#iterator++, part.chunk];
    }
    const { type, elements } = part;
    const width = type === 'hash' || type === 'zset' ? 2 : 1;
    let words: Uint8Array[] = [];
    let bytes = 0;
    /** When the fields in `words` expire. */
    let time: number | null = null;
    const command = (): Template =>
      time === null
        ? [ADDING[type], KEY, ...words]
        : ['HSETEX', KEY, 'PXAT', time, 'FIELDS', words.length / 2, ...words];
    for (let at = 0; at < elements.length; at += width) {
      const element = elements.slice(at, at + width);
      const size = element[0]!.length + (element[1]?.length ?? 0);
      const ownTime = part.type === 'hash' ? (part.expiresAt?.[at / 2] ?? null) : null;
      const fits = words.length < COMMAND_WORDS && bytes + size <= COMMAND_BYTES;
      if (words.length > 0 && (!fits || ownTime !== time)) {
        yield command();
        [words, bytes] = [[], 0];
      }
      time = ownTime;
      words.push(...(type === 'zset' ? element.reverse() : element));
      bytes += size;
    }
    if (words.length > 0) yield command();
  }

  /** Yields the commands that complete a stream after its last part. Other types need none. */
  *last(): Generator<Template> {
    if (this.#head === null) return;
    const { lastId, entriesAdded, maxDeletedId, idempotence } = this.#head;
    for (const words of reorderingWords(this.#released)) yield ['XNACK', KEY, ...words];
    for (const words of idempotence ? idempotenceWords(idempotence) : []) {
      yield ['XIDMPRESTORE', KEY, ...words];
    }
    yield [
      ...['XSETID', KEY, lastId],
      ...(entriesAdded === null ? [] : ['ENTRIESADDED', entriesAdded]),
      ...(maxDeletedId === null ? [] : ['MAXDELETEDID', maxDeletedId]),
    ];
  }

  /** Only an entry that exists can be claimed. So a deleted one is added, and deleted again. */
  *#ofStream({ head, entries, pending }: StreamPart): Generator<Template> {
    if (head !== null) yield* this.#create(head);
    const existing = new Set(entries.map(({ id }) => id));
    const deleted = new Set(pending.map(({ id }) => id).filter((id) => !existing.has(id)));
    const all = [...entries, ...[...deleted].map((id) => ({ id, fields: ['', ''] }))];
    if (deleted.size > 0) all.sort((left, right) => Number(idNumber(left.id) - idNumber(right.id)));
    for (const { id, fields } of all) yield ['XADD', KEY, id, ...fields];
    for (const alike of deliveriesIn(pending)) {
      const { group, consumer, deliveredAt, isByCluster, deliveries, release } = alike[0]!;
      if (release !== undefined) {
        const ids = ['IDS', alike.length, ...alike.map(({ id }) => id)];
        yield ['XNACK', KEY, group, 'FAIL', ...ids, 'RETRYCOUNT', deliveries, 'FORCE'];
        this.#released.push(...alike);
        continue;
      }
      const time = isByCluster
        ? ['TIME', deliveredAt]
        : ['IDLE', Math.max(0, Date.now() - deliveredAt)];
      const state = [...time, 'RETRYCOUNT', deliveries];
      yield [
        'XCLAIM',
        KEY,
        group,
        consumer,
        0,
        ...alike.map(({ id }) => id),
        ...state,
        'FORCE',
        'JUSTID',
      ];
    }
    let trimmed = 0;
    for (const { id } of all) {
      if (!deleted.has(id)) this.#hasEntries = true;
      else if (this.#hasEntries) yield ['XDEL', KEY, id];
      else trimmed++;
    }
    // Unlike XDEL, trimming leaves the highest deleted id alone, on which a group's lag depends.
    if (trimmed > 0) yield ['XTRIM', KEY, 'MAXLEN', entries.length];
  }

  *#create(head: StreamHead): Generator<Template> {
    this.#head = head;
    if (head.groups.length === 0) {
      // No other command makes a stream without entries.
      yield ['XGROUP', 'CREATE', KEY, '', '0', 'MKSTREAM'];
      yield ['XGROUP', 'DESTROY', KEY, ''];
    }
    for (const { name, lastId, entriesRead, consumers } of head.groups) {
      yield ['XGROUP', 'CREATE', KEY, name, lastId, 'MKSTREAM', 'ENTRIESREAD', entriesRead ?? -1];
      for (const consumer of consumers) yield ['XGROUP', 'CREATECONSUMER', KEY, name, consumer];
    }
  }
}

/**
 * Pending entries that differ only in their ids, as many as one command takes. A command for each would
 * repeat names of up to 15 MiB. Names count as equal if they are the same array.
 */
function* deliveriesIn(pending: readonly PendingEntry[]): Generator<PendingEntry[]> {
  for (const ofGroup of Map.groupBy(pending, (it) => it.group).values()) {
    for (const owned of Map.groupBy(ofGroup, (it) => it.consumer).values()) {
      for (const alike of Map.groupBy(
        owned,
        (it) => `${it.deliveredAt} ${it.deliveries} ${it.release === undefined}`,
      ).values()) {
        for (let at = 0; at < alike.length; at += COMMAND_WORDS)
          yield alike.slice(at, at + COMMAND_WORDS);
      }
    }
  }
}
