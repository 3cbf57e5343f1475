/**
 * Writes a cluster's keys as an RDB file that Redis 7.2 and Valkey load, or as one for Redis 8.8.
 *
 * It reads a snapshot of each group, as a backup does, and keeps one at a time in a scratch file.
 */

import type { FileHandle } from 'node:fs/promises';
import { dataTypeNamed } from '../core/apply/data-types.ts';
import { DATA_TYPES } from '../core/apply/features.ts';
import type { Job } from '../core/budget/job.ts';
import { latin1 } from '../core/commands/arguments.ts';
import type { Collection } from '../core/commands/collection.ts';
import type { DataType } from '../core/features/data-type.ts';
import { hasRedis8State, storedValueOf } from '../core/features/dump/public.ts';
import { type Incompleteness, incompletenessIn } from '../core/features/follow/completeness.ts';
import { commandsOfCatalog } from '../core/features/search/definitions/catalog.ts';
import { FileWriter } from '../core/rdb/file.ts';
import { VERSION } from '../core/rdb/format.ts';
import { RdbOutput } from '../core/rdb/output.ts';
import type { Value } from '../core/rdb/writer.ts';
import { CATALOG_GROUP } from '../core/types.ts';
import { countText } from '../terminal/progress.ts';
import { printable } from '../terminal/quoting.ts';
import type { Write } from '../transfer/files/output-file.ts';
import { HeldElements, type ReturnedKey } from '../transfer/held-elements.ts';
import { type Carriers, carriersIn, leftOutText } from '../transfer/holdings.ts';
import { nameOf } from '../transfer/rdb/from-rdb.ts';
import { Pauses } from '../transfer/rdb/pauses.ts';
import { kindOf, shownName } from '../transfer/search-indexes.ts';
import { CatalogScan } from './catalog-scan.ts';
import type { Item, KeyFilter } from './contents.ts';
import { patiently, type Taking } from './full.ts';
import { valueWith } from './held-pops.ts';
import { demandComplete, standbyTextOf } from './incomplete.ts';
import { SpooledSnapshot } from './spooled-snapshot.ts';

const NO_INDEXES = 'left out; an export as JSON lines has it';
const NEEDS_REDIS_8 = 'what XNACK and idempotent XADD have stored needs --redis-8';
const ONLY_VALKEY = 'it says server for redis, so only Valkey may start on this file';

/** Redis lacks the global `server`, and refuses a whole file with a library that it cannot load. */
const isOnlyForValkey = (source: string): boolean =>
  /(?<![\w.])server\.\w+\s*[({]/.test(source) && !/\blocal\s+server\b/.test(source);

export class RdbExport {
  exported = 0;
  leased = 0;
  /** The lines about what the file lacks, or a server cannot read. */
  listed = 0;
  incomplete: Incompleteness | null = null;
  readonly #taking: Taking;
  readonly #wants: KeyFilter | null;
  readonly #pauses = new Pauses();
  /** The types of features that the file has so far. */
  readonly #types = new Set<DataType>();
  #chunks: Uint8Array[] = [];
  readonly #file: FileWriter;
  readonly #isForRedis8: boolean;
  readonly #carriers: Carriers<(snapshot: SpooledSnapshot, time: number) => Job> = {
    settings: 'left-out',
    users: 'left-out',
    indexes: 'left-out',
    search: 'left-out',
    functions: (snapshot) => this.#writeLibraries(snapshot),
    scripts: 'left-out',
    etcd: 'left-out',
    keys: (snapshot, time) => this.#writeKeys(snapshot, time),
    leases: 'left-out',
  };

  /** `wants` is null for everything. */
  constructor(taking: Taking, wants: KeyFilter | null, isForRedis8: boolean) {
    this.#taking = taking;
    this.#wants = wants;
    this.#isForRedis8 = isForRedis8;
    const output = new RdbOutput(this.#pauses, (source, at, count) => {
      this.#chunks.push(new Uint8Array(source.subarray(at, at + count)));
    });
    this.#file = new FileWriter(output, isForRedis8 ? VERSION.REDIS : VERSION.COMMON);
  }

  async run(write: Write, scratch: FileHandle): Promise<void> {
    const { source, progress } = this.#taking;
    for (let group = 0; group < source.groups; group++) {
      const job = await patiently({ ...this.#taking, isOnlyRedis: true }, async (snapshotOf) => {
        const { pieces, time } = await snapshotOf(group);
        const catalog = new CatalogScan();
        const snapshot = await SpooledSnapshot.of(catalog.watch(pieces, group), group, scratch);
        const found = incompletenessIn(catalog, 'redis');
        demandComplete(found, this.#taking.allowsIncomplete);
        this.incomplete ??= found;
        const standby = group === CATALOG_GROUP ? standbyTextOf(catalog, 'redis') : null;
        if (standby !== null) progress.say(`note: ${standby}`);
        return this.#writeGroup(snapshot, Math.max(time, snapshot.head.logTime));
      });
      while (this.#pauses.advance(job).done !== true) {
        await this.#flush(write);
        progress.show(`exported ${this.exported} keys`, 0, 0);
      }
    }
    if (this.#wants === null) progress.say(leftOutText('the file', this.#carriers));
    this.#file.end();
    await this.#flush(write);
  }

  *#writeGroup(snapshot: SpooledSnapshot, time: number): Job {
    const etcdKeys = this.#wants === null ? snapshot.head.etcdKeys : 0;
    if (etcdKeys > 0) this.#list(0, '*', 'etcd', `${countText(etcdKeys, 'key')} left out`);
    const declarations = this.#wants === null ? commandsOfCatalog(snapshot.searchCatalog()) : [];
    for (const it of declarations) this.#list(0, shownName(it), kindOf(it), NO_INDEXES);
    for (const carry of carriersIn(this.#carriers)) yield* carry(snapshot, time);
  }

  *#writeKeys(snapshot: SpooledSnapshot, time: number): Job {
    const wants = this.#wants ?? (() => true);
    const held = new HeldElements(snapshot.heldPops());
    for (const item of snapshot.items(time, wants)) {
      const { database, key, value } = item;
      const returned = held.take(database, key, value instanceof Uint8Array ? '' : value.type.name);
      if (item.isLeased) this.leased++;
      else yield* this.#writeKey(item, returned);
    }
    for (const returned of held.restAt(time - snapshot.head.clockOffset)) {
      const { database, key: name, expiresAt: expiresAtMs } = returned;
      if (!wants(database, name, 0, name.length)) continue;
      yield* this.#file.key({ database, name, expiresAtMs }, valueWith(returned, null));
      this.exported++;
    }
  }

  *#writeLibraries(snapshot: SpooledSnapshot): Job {
    // The other groups only have copies of the libraries.
    if (this.#wants !== null || snapshot.head.meta.group !== CATALOG_GROUP) return;
    for (const source of snapshot.libraries()) {
      if (isOnlyForValkey(latin1(source))) this.#list(0, nameOf(source), 'library', ONLY_VALKEY);
      yield* this.#file.library(source);
    }
  }

  *#writeKey(item: Item, returned: ReturnedKey | null): Job {
    const { database, key: name, expiresAt: expiresAtMs, value: stored } = item;
    const hasState =
      !(stored instanceof Uint8Array) && (yield* hasRedis8State(stored, this.#pauses));
    const state = !hasState ? 'none' : this.#isForRedis8 ? 'kept' : 'dropped';
    if (state === 'dropped') this.#list(database, printable(name), 'stream', NEEDS_REDIS_8);
    let value: Value =
      stored instanceof Uint8Array
        ? { type: 'string', value: stored }
        : storedValueOf(stored, state, DATA_TYPES);
    const type = dataTypeNamed(value.type);
    if (type !== null && !this.#takes(type, item)) return;
    if (returned !== null) value = valueWith(returned, { value, collection: stored as Collection });
    if (value.type === 'hash' && value.hasTimes && !this.#isForRedis8) {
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
      if (!this.#types.has(type)) this.#taking.progress.say(`note: ${type.inRedis.exportNote}`);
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
    this.#taking.progress.print(cells.join('\t'));
    this.listed++;
  }

  #flush(write: Write): Promise<void> {
    const bytes = Buffer.concat(this.#chunks);
    this.#chunks = [];
    return write(bytes);
  }
}
