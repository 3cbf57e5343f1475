/**
 * Compares the contents of a followed Redis with their copies, while the importer streams (ADR 0073).
 *
 * 1. A *scan* reads all keys of both sides once. It only adds the keys that look different to those
 *    that the stream has changed (changed-keys.ts).
 * 2. A *round* takes some of those keys, waits until the cluster has all changes so far, and reads both
 *    sides. An equal key is done until its next change.
 * 3. A key that looks different may be on its way. It really differs only if the cluster has caught up
 *    again, and the stream has had no change of it.
 * 4. Such a key is read again and written as one unit, under the same condition. So it has exactly the
 *    value that the stream's next commands expect. A key that differs even then stops the cut-over.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { addressText } from '../../client/address.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { ComparisonState } from '../../core/switch-over/marks.ts';
import { DATABASES } from '../../core/types.ts';
import type { Progress } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import { argumentsOf } from '../batcher.ts';
import type { ClusterConnection } from '../connection.ts';
import { isPassing, isRefused, notesOn } from '../failure.ts';
import { batchesOf, readerOf } from '../follow/compare.ts';
import { LINES_MAX } from '../follow/contents.ts';
import { type Digest, type Digests, differenceOf, digestsOf } from '../follow/digests.ts';
import type { Comparer } from '../follow/loop.ts';
import { isModuleType } from '../follow/module-data.ts';
import type { OriginKeys } from '../follow/origin.ts';
import { keysOf } from '../follow/scan.ts';
import type { CommandSink } from '../follow/sink.ts';
import type { KeyReader } from '../reader.ts';
import { countsOf, totalOf } from '../safety/counts.ts';
import { ChangedKeys, prefixOf } from './changed-keys.ts';
import type { Master, RedisOrigin } from './origin.ts';
import { rewritesOf } from './rewrites.ts';

const ROUND_KEYS = 10_000;
const PAGE_KEYS = 1000;
const IDLE_MS = 50;
const RETRY_MS = { outage: 250, refusal: 5000 };
/** If more keys cannot be repaired, the importer stops listing them, and leaves the result to the cut-over. */
const DIFFERING_MAX = 1000;
const NAME_BYTES_SHOWN = 60;

/** The connections of one of the two loops. After a failure the loop gets new ones. */
interface Readers {
  readonly connection: ClusterConnection;
  readonly cluster: KeyReader;
  of(master: Master): Promise<OriginKeys>;
}

/** One database of one master. Both readers have selected it. */
interface Place {
  readonly prefix: string;
  readonly database: number;
  readonly redis: KeyReader;
  readonly cluster: KeyReader;
}

export class KeyComparer implements Comparer {
  readonly changed = new ChangedKeys();
  hasScanned = false;
  readonly #origin: RedisOrigin;
  readonly #sink: CommandSink;
  readonly #progress: Progress;
  readonly #note: ReturnType<typeof notesOn>;
  readonly #warn: ReturnType<typeof notesOn>;
  readonly #signal: AbortSignal;
  #done = 0;
  /** About how many keys the running scan has still to read, or null between scans. */
  #unscanned: number | null = null;
  #scans = 0;
  /** A server has refused the comparison, and no key was compared since. */
  #isRefused = false;
  #hasGivenUp = false;

  constructor(origin: RedisOrigin, sink: CommandSink, progress: Progress, signal: AbortSignal) {
    this.#origin = origin;
    this.#sink = sink;
    this.#progress = progress;
    this.#note = notesOn(progress);
    this.#warn = notesOn(progress);
    this.#signal = signal;
  }

  get state(): ComparisonState | null {
    if (this.#isRefused || this.#hasGivenUp) return null;
    const { count, differing } = this.changed;
    const left = count + (this.#needsScan ? Math.max(1, this.#unscanned ?? 0) : 0);
    const lines = [...differing.values().take(LINES_MAX)];
    return { left, done: this.#done, differing: differing.size, lines };
  }

  get #needsScan(): boolean {
    return this.changed.needsScan || this.#unscanned !== null;
  }

  run(): Promise<never> {
    return Promise.race([
      this.#repeat((readers) => this.#scan(readers)),
      this.#repeat((readers) => this.#round(readers)),
    ]);
  }

  /** `step` returns whether more work is waiting. A failed comparison is no reason to stop following. */
  async #repeat(step: (readers: Readers) => Promise<boolean>): Promise<never> {
    for (;;) {
      const error = await this.#connected(step).catch((cause: Error) => cause);
      this.#signal.throwIfAborted();
      if (isRefused(error)) {
        this.#isRefused = true;
        const cause = 'cannot compare the keys, so a cut-over must do that while the writers wait';
        this.#warn(error.message, `${cause}: ${error.message}`);
      } else if (!isPassing(error)) throw error;
      await this.#sleep(isRefused(error) ? RETRY_MS.refusal : RETRY_MS.outage);
    }
  }

  async #connected(step: (readers: Readers) => Promise<boolean>): Promise<never> {
    const connection = this.#sink.fence.connect();
    const servers = new Map<string, OriginKeys & Disposable>();
    const close = (): void => {
      connection.close();
      for (const server of servers.values()) server[Symbol.dispose]();
    };
    const of = async ({ address }: Master): Promise<OriginKeys> => {
      const name = addressText(address);
      if (!servers.has(name)) servers.set(name, await this.#origin.keysAt(address));
      return servers.get(name)!;
    };
    const readers = { connection, cluster: readerOf(connection, this.#progress), of };
    this.#signal.addEventListener('abort', close);
    try {
      for (;;) await this.#sleep((await step(readers)) ? 0 : IDLE_MS);
    } finally {
      this.#signal.removeEventListener('abort', close);
      close();
    }
  }

  async #select(readers: Readers, master: Master, database: number): Promise<Place> {
    const server = await readers.of(master);
    await server.select(database);
    readers.connection.database = database;
    const { cluster } = readers;
    return { prefix: prefixOf(master.source, database), database, redis: server.reader, cluster };
  }

  /** Rule 1. A scan that fails begins again. */
  async #scan(readers: Readers): Promise<boolean> {
    if (!this.#needsScan) return false;
    await this.#catchUp();
    const masters = await this.#origin.masters();
    [this.#unscanned, this.changed.needsScan] = [0, false];
    const [wanted, held] = [await this.#origin.counts(), await countsOf(this.#sink.fence)];
    this.#unscanned = totalOf(wanted);
    for (const master of masters) {
      for (let database = 0; database < DATABASES; database++) {
        if (!wanted.get(database) && !held.get(database)) continue;
        const place = await this.#select(readers, master, database);
        for await (const digests of batchesOf(place.redis)) {
          const got = await digestsOf(place.cluster, digests.keys());
          this.#unscanned -= digests.size;
          await this.#suspect(place, digests.size, this.#differing(digests.keys(), digests, got));
        }
        for await (const keys of keysOf(readers.connection, 'all'))
          await this.#suspect(place, keys.length, (await place.redis.missing(keys)).map(latin1));
      }
    }
    [this.#unscanned, this.#isRefused] = [null, false];
    this.#scans++;
    return true;
  }

  /** Ends a page of a scan. The scan waits if it finds more suspects than the rounds can take. */
  async #suspect({ prefix }: Place, read: number, keys: readonly string[]): Promise<void> {
    this.#signal.throwIfAborted();
    this.#done += read;
    this.#isRefused = false;
    for (const key of keys) this.changed.add(prefix + key);
    while (keys.length > 0 && this.changed.isHalfFull) await this.#sleep(IDLE_MS);
  }

  async #round(readers: Readers): Promise<boolean> {
    const isAfterScan = this.#scans > 0;
    const open = new Set(this.changed.take(ROUND_KEYS));
    const { size } = open;
    try {
      if (size > 0) await this.#settle(readers, open);
    } finally {
      this.#done += size - open.size;
      this.changed.release(open);
    }
    if (size > 0) this.#isRefused = false;
    this.hasScanned ||= isAfterScan;
    return size === ROUND_KEYS;
  }

  /** Rules 2 and 3. It removes each name from `open` that needs no further round. */
  async #settle(readers: Readers, open: Set<string>): Promise<void> {
    const histories = await this.#catchUp();
    const masters = await this.#origin.masters();
    const suspects: [Master, number, string[]][] = [];
    for (const [prefix, names] of Map.groupBy(open, (name) => /^\S+ \d+ /.exec(name)![0])) {
      const [source, database] = prefix.split(' ');
      const master = masters.find((it) => it.source === source);
      // Slots have moved, so the attempt is about to end.
      if (master === undefined) return;
      const place = await this.#select(readers, master, Number(database));
      for (let at = 0; at < names.length; at += PAGE_KEYS) {
        // A key that has changed during the wait comes again anyway.
        const page = names.slice(at, at + PAGE_KEYS).filter((name) => !this.changed.isStale(name));
        const keys = page.map((name) => name.slice(prefix.length));
        const differing = await this.#compare(place, keys);
        for (const key of keys) if (!differing.has(key)) open.delete(prefix + key);
        if (differing.size > 0) suspects.push([master, place.database, [...differing.keys()]]);
      }
    }
    // What a deposed master has answered proves nothing.
    const isCurrent = async (): Promise<boolean> => (await this.#catchUp()) === histories;
    if (suspects.length === 0 || !(await isCurrent())) return;
    for (const [master, database, keys] of suspects) {
      const place = await this.#select(readers, master, database);
      const quiet = keys.filter((key) => !this.changed.isStale(place.prefix + key));
      for (const key of await this.#repair(place, quiet, isCurrent))
        open.delete(place.prefix + key);
    }
  }

  /** Returns how each key differs that does. Reading a large key ends at its next change. */
  async #compare({ prefix, redis, cluster }: Place, keys: readonly string[]) {
    const isStale = (key: string): boolean => this.changed.isStale(prefix + key);
    const readings = [digestsOf(redis, keys, isStale), digestsOf(cluster, keys, isStale)] as const;
    // A reading that outlived a failure of the other would open its closed connection again.
    await Promise.allSettled(readings);
    const [wanted, got] = await Promise.all(readings);
    const textOf = (key: string) => this.#differenceOf(wanted.get(key), got.get(key))!;
    return new Map(this.#differing(keys, wanted, got).map((key) => [key, textOf(key)]));
  }

  #differing(keys: Iterable<string>, wanted: Digests, got: Digests): string[] {
    return [...keys].filter((key) => this.#differenceOf(wanted.get(key), got.get(key)) !== null);
  }

  #differenceOf(wanted: Digest | undefined, got: Digest | undefined): string | null {
    if (wanted !== undefined && this.#origin.skipsModuleData && isModuleType(wanted.type))
      return differenceOf(undefined, got);
    // Redis hides an expired key before it removes it, and counts it until then.
    const isExpired = wanted === undefined && (got?.expiry?.leftMs ?? 1n) <= 0n;
    return isExpired ? null : differenceOf(wanted, got);
  }

  /** Rule 4. Returns the keys that are equal now, or known to differ. */
  async #repair(place: Place, keys: string[], isCurrent: () => Promise<boolean>) {
    if (keys.length === 0) return [];
    const [sink, { prefix, database }] = [this.#sink, place];
    const isQuiet = (key: string): boolean => !this.changed.isStale(prefix + key);
    const obstacles = new Map<string, string>();
    for await (const rewrites of rewritesOf(place.redis, keys, this.#origin.skipsModuleData)) {
      if (!(await isCurrent())) return [];
      for (const [key, commands] of rewrites) {
        if (typeof commands === 'string') obstacles.set(key, commands);
        if (typeof commands === 'string' || !isQuiet(key)) continue;
        const group = sink.fence.ring.ownerOf(latin1Bytes(key), 0, key.length);
        sink.beginUnit(null);
        for (const words of commands) sink.add(group, argumentsOf(words), database);
        sink.endUnit();
        if (sink.isFull) await sink.room();
      }
    }
    await sink.untilConfirmed(this.#signal);
    const differences = await this.#compare(place, keys);
    if (differences.size > 0 && !(await isCurrent())) return [];
    const settled = keys.filter(isQuiet);
    for (const key of settled) {
      const where = database === 0 ? '' : ` in database ${database}`;
      const name = printable(latin1Bytes(key.slice(0, NAME_BYTES_SHOWN))) + where;
      if (!differences.has(key)) {
        this.#note(name, `${name} differed from its copy, and was copied again`);
        continue;
      }
      const line = `${name} differs, and cannot be repaired: ${obstacles.get(key) ?? differences.get(key)}`;
      this.#hasGivenUp ||= this.changed.differing.size === DIFFERING_MAX;
      if (!this.#hasGivenUp) this.changed.differing.set(prefix + key, line);
      this.#warn(line, `${line}. A cut-over would be refused`);
    }
    return settled;
  }

  /** Waits until the cluster has all that Redis has now. Returns the names of Redis' histories. */
  async #catchUp(): Promise<string> {
    const tips = await this.#sink.untilStored(() => this.#origin.tips(), this.#signal);
    return tips.map(({ history }) => history).join();
  }

  #sleep(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.#signal });
  }
}
