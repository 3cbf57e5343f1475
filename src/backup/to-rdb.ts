/**
 * Writes a cluster's keys as an RDB file that Redis 7.2 and Valkey load, or as one for Redis 8.8.
 *
 * It reads a snapshot of each group, as a backup does, and keeps one at a time in a scratch file.
 */

import type { FileHandle } from 'node:fs/promises';
import { parseDouble } from '../base/double.ts';
import { Glob } from '../base/glob.ts';
import { dataTypeNamed } from '../core/apply/data-types.ts';
import { DATA_TYPES, HOLDINGS } from '../core/apply/features.ts';
import type { Job } from '../core/budget/job.ts';
import { type Collection, spanOf } from '../core/commands/collection.ts';
import type { DataType } from '../core/features/data-type.ts';
import { hasRedis8State, storedValueOf } from '../core/features/dump/public.ts';
import { type Incompleteness, incompletenessIn } from '../core/features/follow/public.ts';
import type { SourcePart } from '../core/features/gap.ts';
import type { Addition, Holding, RdbTarget } from '../core/features/holding.ts';
import { FileWriter } from '../core/rdb/file.ts';
import { VERSION } from '../core/rdb/format.ts';
import { RdbOutput } from '../core/rdb/output.ts';
import type { Counted, Value } from '../core/rdb/writer.ts';
import { CATALOG_GROUP } from '../core/types.ts';
import { printable } from '../terminal/quoting.ts';
import { Additions } from '../transfer/additions.ts';
import { leasedGap } from '../transfer/files/leases.ts';
import type { Write } from '../transfer/files/output-file.ts';
import { hasEveryName, type Selection } from '../transfer/files/scopes.ts';
import { apartText, PATHS } from '../transfer/paths.ts';
import { Pauses } from '../transfer/rdb/pauses.ts';
import { voiceOf } from '../transfer/talk.ts';
import { CatalogScan } from './catalog-scan.ts';
import type { Item, KeyFilter } from './contents.ts';
import { patiently, type Taking } from './full.ts';
import { demandComplete, standbyTextOf } from './incomplete.ts';
import { SpooledSnapshot } from './spooled-snapshot.ts';

const NEEDS_REDIS_8 = 'what XNACK and idempotent XADD have stored needs --redis-8';

export interface RdbWish extends Selection {
  readonly isForRedis8: boolean;
  readonly hasLibraries: boolean;
}

export class RdbExport {
  exported = 0;
  incomplete: Incompleteness | null = null;
  readonly #taking: Taking;
  readonly #wants: KeyFilter;
  readonly #wish: RdbWish;
  readonly #pauses = new Pauses();
  /** The types of features that the file has so far. */
  readonly #types = new Set<DataType>();
  #chunks: Uint8Array[] = [];
  readonly #file: FileWriter;

  constructor(taking: Taking, wish: RdbWish) {
    const glob = new Glob(wish.pattern);
    this.#taking = taking;
    this.#wants = (db, ...key) => (wish.db ?? db) === db && glob.matches(...key);
    this.#wish = wish;
    const output = new RdbOutput(this.#pauses, (source, at, count) => {
      this.#chunks.push(new Uint8Array(source.subarray(at, at + count)));
    });
    this.#file = new FileWriter(output, wish.isForRedis8 ? VERSION.REDIS : VERSION.COMMON);
  }

  async run(write: Write, scratch: FileHandle): Promise<void> {
    const { source, account } = this.#taking;
    for (let group = 0; group < source.groups; group++) {
      const lost = { wants: this.#wants, isLeftOut: true };
      const job = await patiently(
        { ...this.#taking, isOnlyRedis: true, lost },
        async (snapshotOf) => {
          const { pieces, time } = await snapshotOf(group);
          const catalog = new CatalogScan();
          const snapshot = await SpooledSnapshot.of(catalog.watch(pieces, group), group, scratch);
          const found = incompletenessIn(catalog, 'redis');
          demandComplete(found, this.#taking.allowsIncomplete);
          this.incomplete ??= found;
          const standby = group === CATALOG_GROUP ? standbyTextOf(catalog, 'redis') : null;
          if (standby !== null) account.progress.say(`note: ${standby}`);
          return this.#writeGroup(snapshot, Math.max(time, snapshot.head.logTime));
        },
      );
      while (this.#pauses.advance(job).done !== true) {
        await this.#flush(write);
        account.progress.show(`exported ${this.exported} keys`, 0, 0);
      }
    }
    if (hasEveryName(this.#wish)) account.progress.say(apartText(PATHS.rdb));
    this.#file.end();
    await this.#flush(write);
  }

  *#writeGroup(snapshot: SpooledSnapshot, time: number): Job {
    const holdings = hasEveryName(this.#wish) ? HOLDINGS : [];
    // Missing keys are the graver loss, so they are listed before missing declarations.
    for (const it of holdings.toReversed()) it.rdb?.listMissing?.(snapshot, this.#targetOf(it));
    for (const it of this.#wish.hasLibraries ? holdings : [])
      yield* it.rdb?.write?.(snapshot, this.#targetOf(it)) ?? [];
    yield* this.#writeKeys(snapshot, time);
  }

  #targetOf(holding: Holding): RdbTarget {
    return {
      ...voiceOf(this.#taking.account),
      database: this.#wish.db,
      list: (...cells) => this.#miss(holding, cells),
      library: (source) => this.#file.library(source),
    };
  }

  *#writeKeys(snapshot: SpooledSnapshot, time: number): Job {
    const additions = new Additions(
      HOLDINGS.flatMap(({ rdb }) => rdb?.additions?.(snapshot) ?? []),
    );
    for (const item of snapshot.items(time, this.#wants)) {
      const { database, key, value } = item;
      const type = value instanceof Uint8Array ? 'string' : value.type.name;
      const added = additions.take(database, key, type);
      if (item.isLeased) this.#taking.account.miss(leasedGap(key, database, type));
      else yield* this.#writeKey(item, added);
    }
    for (const added of additions.restAt(time - snapshot.head.clockOffset)) {
      const { database, key: name, expiresAt: expiresAtMs } = added;
      if (!this.#wants(database, name, 0, name.length)) continue;
      yield* this.#file.key({ database, name, expiresAtMs }, valueWith(added, null));
      this.exported++;
    }
  }

  *#writeKey(item: Item, added: Addition | null): Job {
    const { database, key: name, expiresAt: expiresAtMs, value: stored } = item;
    const hasState =
      !(stored instanceof Uint8Array) && (yield* hasRedis8State(stored, this.#pauses));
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
  #takes(type: DataType, { database, key }: Item): boolean {
    if (type.form === 'whole' && type.inRedis !== undefined) {
      if (!this.#types.has(type))
        this.#taking.account.progress.say(`note: ${type.inRedis.exportNote}`);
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
    this.#taking.account.progress.print(cells.join('\t'));
    this.#taking.account.miss({ part, text: null });
  }

  #flush(write: Write): Promise<void> {
    const bytes = Buffer.concat(this.#chunks);
    this.#chunks = [];
    return write(bytes);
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
