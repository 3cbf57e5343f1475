/** Writes the keys of snapshots as an RDB file that Redis 7.2 and Valkey load, or as one for Redis 8.8. */

import { parseDouble } from '../../base/double.ts';
import { dataTypeNamed } from '../../core/apply/data-types.ts';
import { DATA_TYPES, HOLDINGS } from '../../core/apply/features.ts';
import type { Job } from '../../core/budget/job.ts';
import { lengthOfBlocks, readBlocks } from '../../core/commands/cells/blocks.ts';
import { type Collection, spanOf } from '../../core/commands/collection.ts';
import { LONG_STRING } from '../../core/commands/value-types.ts';
import type { DataType } from '../../core/features/data-type.ts';
import { hasRedis8State, storedValueOf } from '../../core/features/dump/public.ts';
import type { SourcePart } from '../../core/features/gap.ts';
import type { Addition, RdbTarget } from '../../core/features/holding.ts';
import { FileWriter } from '../../core/rdb/file.ts';
import { VERSION } from '../../core/rdb/format.ts';
import { RdbOutput } from '../../core/rdb/output.ts';
import type { Counted, Value } from '../../core/rdb/writer.ts';
import { printable } from '../../terminal/quoting.ts';
import type { Account } from '../../transfer/account.ts';
import { Pauses } from '../../transfer/rdb/pauses.ts';
import { voiceOf } from '../../transfer/talk.ts';
import type { SpooledSnapshot } from '../spooled-snapshot.ts';
import type { ExportedKey, ExportFormat } from './snapshots.ts';

const NEEDS_REDIS_8 = 'what XNACK and idempotent XADD have stored needs --redis-8';

export interface RdbWish {
  readonly isForRedis8: boolean;
  readonly hasLibraries: boolean;
}

export class RdbFormat implements ExportFormat {
  exported = 0;
  readonly pauses = new Pauses();
  readonly #account: Account;
  readonly #wish: RdbWish;
  /** The types of features that the file has so far. */
  readonly #types = new Set<DataType>();
  #chunks: Uint8Array[] = [];
  readonly #file: FileWriter;

  constructor(wish: RdbWish, account: Account) {
    this.#account = account;
    this.#wish = wish;
    const output = new RdbOutput(this.pauses, (source, at, count) => {
      this.#chunks.push(new Uint8Array(source.subarray(at, at + count)));
    });
    this.#file = new FileWriter(output, wish.isForRedis8 ? VERSION.REDIS : VERSION.COMMON);
  }

  *holdings(snapshot: SpooledSnapshot, database: number | null): Job {
    const voice = voiceOf(this.#account);
    // Missing keys are the graver loss, so they are listed before missing declarations.
    for (const it of HOLDINGS.toReversed())
      for (const cells of it.rdb?.missing?.(snapshot, database, voice) ?? []) this.#miss(it, cells);
    for (const it of this.#wish.hasLibraries ? HOLDINGS : []) {
      const target: RdbTarget = {
        list: (...cells) => this.#miss(it, cells),
        library: (source) => this.#file.library(source),
      };
      yield* it.rdb?.write?.(snapshot, target) ?? [];
    }
  }

  *key(item: ExportedKey, added: Addition | null): Job {
    const { database, key: name, expiresAt: expiresAtMs, value: own } = item;
    const isLong = own !== null && 'type' in own && own.type === LONG_STRING;
    const stored = isLong ? readBlocks(own, 0, lengthOfBlocks(own)) : own;
    if (stored === null) {
      yield* this.#file.key({ database, name, expiresAtMs }, valueWith(added!, null));
      this.exported++;
      return;
    }
    const hasState =
      !(stored instanceof Uint8Array) && (yield* hasRedis8State(stored, this.pauses));
    const state = !hasState ? 'none' : this.#wish.isForRedis8 ? 'kept' : 'dropped';
    if (state === 'dropped') this.#list(database, printable(name), 'stream', NEEDS_REDIS_8);
    let value: Value =
      stored instanceof Uint8Array
        ? { type: 'string', value: stored }
        : storedValueOf(stored, state, DATA_TYPES);
    const type = dataTypeNamed(value.type);
    if (type !== null && !this.#takes(type, item)) return;
    if (added !== null) value = valueWith(added, { value, collection: stored as Collection });
    if (value.type === 'hash' && value.hasTimes && !this.#wish.isForRedis8) {
      this.#list(database, printable(name), 'hash', 'its fields no longer expire');
      value = { ...value, hasTimes: false };
    }
    if (!(yield* this.#file.key({ database, name, expiresAtMs }, value))) {
      this.#list(database, printable(name), 'stream', 'Valkey 9.1 and Redis 8.8 cannot read it');
    }
    this.exported++;
  }

  /** Whether Redis has the type. If not, the key is listed as left out. */
  #takes(type: DataType, { database, key }: ExportedKey): boolean {
    if (type.form === 'whole' && type.inRedis !== undefined) {
      if (!this.#types.has(type)) this.#account.progress.say(`note: ${type.inRedis.exportNote}`);
      this.#types.add(type);
      return true;
    }
    const cause = type.form === 'chunked' ? type.lookalike?.whyNotExported : undefined;
    this.#list(
      database,
      printable(key),
      type.title,
      `left out, because ${cause ?? 'Redis has no such type'}`,
    );
    return false;
  }

  #list(database: number, ...cells: string[]): void {
    if (database !== 0) cells.push(`database ${database}`);
    this.#miss('keys', cells);
  }

  #miss(part: SourcePart, cells: readonly string[]): void {
    this.#account.progress.print(cells.join('\t'));
    this.#account.miss({ part, text: null });
  }

  take(isLast: boolean): Uint8Array {
    if (isLast) this.#file.end();
    const bytes = Buffer.concat(this.#chunks);
    this.#chunks = [];
    return bytes;
  }
}

function joined<Item>(before: readonly Item[], own: Counted<Item>, after: readonly Item[]) {
  function* items() {
    for (const some of [before, own.items, after]) yield* some;
  }
  return { count: before.length + own.count + after.length, items: items() };
}

/** A key's value with its added elements. `stored` is null if the key does not exist. */
function valueWith(
  { type, before, after, members }: Addition,
  stored: { readonly value: Value; readonly collection: Collection } | null,
): Value {
  const none = { count: 0, items: [] };
  const value = stored?.value;
  if (type === 'list')
    return { type, ...joined(before, value?.type === type ? value : none, after) };
  const missing = members
    .filter(([member]) => stored?.collection.cells.find(spanOf(member)) !== true)
    .map(([member, score]) => ({ member, score: parseDouble(score, 0, score.length, 'round') }));
  return { type, ...joined(missing, value?.type === type ? value : none, []) };
}
