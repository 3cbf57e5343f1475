/**
 * Keeps the target equal to one group of the source (ADR 0076).
 *
 * 1. A replica applies the group's entries. A *round* is a few of them. The keys that it has changed go
 *    to the sink as one unit, as they are at its end. Its mark is the index of its last entry.
 * 2. A round that exceeds a transaction goes in parts. Until the last, its mark is half an index lower.
 * 3. A round ends at each index that a group of the target has stored. So that group skips whole rounds.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getU64BE } from '../../base/bytes.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { SHA_BYTES } from '../../core/commands/scripts.ts';
import { CHANGE, ChangeLane } from '../../core/store/change-lane.ts';
import { followRecordOf } from '../../core/store/fence.ts';
import type { StoreState } from '../../core/store/state.ts';
import { CATALOG, CATALOG_GROUP, DATABASES, SCRIPTS } from '../../core/types.ts';
import type { Mark } from '../../transfer/follow/marks.ts';
import { argumentsOf, type CommandSink } from '../../transfer/follow/sink.ts';
import { type LoadedScript, recordAt, recordsOf, scriptsOf } from '../contents.ts';
import type { Replica } from '../replica.ts';
import { copyEtcd, loadOf, MirroredCatalog, toAll } from './catalog.ts';
import { MirroredKeys, type Write } from './keys.ts';
import type { LogQueue } from './log-queue.ts';

const ROUND_CHANGES = 2000;
const ROUND_BYTES = 512 * 1024;
const UNIT_COMMANDS = 20_000;
const UNIT_BYTES = 12 * 1024 * 1024;
/** A script's record starts with its place in the queue. */
const PLACE_BYTES = 8;

/** Rule 2. */
export const isPartial = ({ offset }: Mark): boolean => !Number.isInteger(offset);

export interface Tail {
  readonly replica: Replica;
  readonly log: LogQueue;
}

/** What the mirrors of all groups share. */
export interface Mirroring {
  readonly sink: CommandSink;
  readonly cluster: string;
  readonly tails: readonly Tail[];
  readonly isTargetOpen: boolean;
  readonly onStray: (key: Uint8Array) => void;
}

export class Mirror {
  readonly #shared: Mirroring;
  readonly #sink: CommandSink;
  readonly #tail: Tail;
  readonly #state: StoreState;
  readonly #changes = new ChangeLane();
  /** By database. */
  readonly #keys: MirroredKeys[];
  readonly #catalog: MirroredCatalog;
  /** The round's changes: names by table, and the tables that were flushed. */
  readonly #changed = new Map<number, Set<string>>();
  readonly #flushed = new Set<number>();
  /** The attempt that had sealed the group after the last round. */
  #seal: string | null = null;

  constructor(shared: Mirroring, tail: Tail) {
    const { sink, tails, isTargetOpen } = shared;
    this.#shared = shared;
    this.#sink = sink;
    this.#tail = tail;
    this.#state = tail.replica.state;
    this.#keys = Array.from({ length: DATABASES }, (_, database) => this.#newKeys(database));
    this.#catalog = new MirroredCatalog(this.#state, { groups: sink.fence.groups, isTargetOpen });
    // A flush must spare the keys that came from other groups.
    this.#changes.listsFlushedKeys = tails.length > 1;
  }

  get mark(): Mark {
    const { config, appliedIndex, revision, etcd, logTime, clockOffset } = this.#state;
    const facts = { revision, etcdRevision: etcd?.revision ?? 0, time: logTime - clockOffset };
    const history = this.#shared.cluster;
    return { source: `${config.group}`, history, offset: appliedIndex, database: 0, facts };
  }

  /** Writes the replica to an empty target. `advance` gets the number of commands so far. */
  async copy(advance: (commands: number) => void): Promise<void> {
    const sink = this.#sink;
    sink.raiseRevision(this.#state.revision);
    let commands = 0;
    for (const [group, database, words] of this.#everything()) {
      sink.beginUnit(null);
      sink.add(group, argumentsOf(words), database);
      sink.endUnit();
      commands++;
      if (!sink.isFull) continue;
      await sink.room();
      advance(commands);
    }
    if (this.#isNewlySealed()) await copyEtcd(this.#state, sink);
    sink.reach(this.mark);
  }

  /** Takes the replica to an index that all groups of the target have reached. */
  async resume(index: number): Promise<void> {
    const { replica, log } = this.#tail;
    while (this.#state.appliedIndex < index) {
      await log.filled();
      this.#apply(log.take()!);
      if (replica.state.appliedIndex % ROUND_CHANGES === 0) await nextTurn();
    }
    for (const table of this.#state.tables) this.#keys[table.database]?.adopt(recordsOf(table));
    this.#catalog.update();
    this.#isNewlySealed();
  }

  /** It ends only by throwing. */
  async follow(signal: AbortSignal): Promise<never> {
    const [sink, { replica, log }] = [this.#sink, this.#tail];
    const stored = new Set(sink.stored.map(({ marks }) => marks.get(this.mark.source)?.offset));
    replica.out.changes = this.#changes;
    for (; ; await nextTurn()) {
      await log.filled();
      signal.throwIfAborted();
      for (let changes = 0, bytes = 0; changes < ROUND_CHANGES && bytes < ROUND_BYTES; ) {
        const entry = log.take();
        if (entry === null) break;
        this.#apply(entry);
        this.#noteChanges();
        [changes, bytes] = [changes + this.#changes.count, bytes + entry.length];
        if (stored.has(this.#state.appliedIndex)) break;
      }
      const { mark } = this;
      if (this.#isNewlySealed() && !sink.has(CATALOG_GROUP, mark))
        await copyEtcd(this.#state, sink);
      await this.#send(mark);
    }
  }

  #apply(entry: Uint8Array): void {
    const replica: Replica = this.#tail.replica;
    replica.check(entry, `the source's group ${this.#state.config.group}`);
    replica.apply(entry);
  }

  #noteChanges(): void {
    const changes = this.#changes;
    for (let row = 0; row < changes.count; row++) {
      const table = changes.database[row]!;
      const names = this.#changed.get(table) ?? new Set();
      this.#changed.set(table, names);
      if (changes.kind[row] === CHANGE.FLUSH) this.#flushed.add(table);
      else names.add(latin1(changes.key(row)));
    }
  }

  async #send(mark: Mark): Promise<void> {
    const sink = this.#sink;
    sink.raiseRevision(this.#state.revision);
    sink.beginUnit(mark);
    let [commands, bytes] = [0, 0];
    for (const [group, database, words] of this.#round()) {
      const args = argumentsOf(words);
      const size = args.source.length + 4 * args.count;
      if (commands === UNIT_COMMANDS || (commands > 0 && bytes + size > UNIT_BYTES)) {
        sink.beginUnit({ ...mark, offset: mark.offset - 0.5 });
        sink.endUnit(false);
        await sink.room();
        sink.beginUnit(mark);
        [commands, bytes] = [0, 0];
      }
      sink.add(group, args, database);
      [commands, bytes] = [commands + 1, bytes + size];
    }
    sink.endUnit();
    this.#changed.clear();
    this.#flushed.clear();
    sink.flush();
    if (sink.isFull) await sink.room();
  }

  *#everything(): Generator<Write> {
    yield* this.#catalog.update();
    yield* this.#loads(scriptsOf(this.#state));
    for (const table of this.#state.tables) {
      yield* this.#keys[table.database]?.copy(recordsOf(table)) ?? [];
    }
  }

  *#round(): Generator<Write> {
    for (const [table, names] of this.#changed) {
      if (table === CATALOG) yield* this.#catalog.update();
      if (table === SCRIPTS) yield* this.#scripts(names);
      if (table >= DATABASES) continue;
      if (this.#flushed.has(table) && !this.#changes.listsFlushedKeys) {
        this.#keys[table] = this.#newKeys(table);
        yield* toAll(this.#sink.fence.groups, ['FLUSHDB'], table);
      }
      yield* this.#keys[table]!.update(names);
    }
  }

  /** Every group of the target gets every script, because keys change their groups. */
  *#scripts(names: ReadonlySet<string>): Generator<Write> {
    if (this.#flushed.has(SCRIPTS)) {
      yield* toAll(this.#sink.fence.groups, ['SCRIPT', 'FLUSH']);
      // The other replicas go on while a part is sent.
      const copied = (it: LoadedScript) => ({ ...it, source: it.source.slice() });
      const all = this.#shared.tails.flatMap(({ replica }) => scriptsOf(replica.state));
      return yield* this.#loads(all.map(copied));
    }
    for (const name of names) {
      const record = name.length === SHA_BYTES && recordAt(this.#state, SCRIPTS, latin1Bytes(name));
      if (!record) continue;
      const value = record.bytes.subarray(record.valueAt, record.valueAt + record.valueBytes);
      yield* this.#loads([{ place: getU64BE(value, 0), source: value.subarray(PLACE_BYTES) }]);
    }
  }

  *#loads(scripts: readonly LoadedScript[]): Generator<Write> {
    for (const script of scripts) yield* toAll(this.#sink.fence.groups, loadOf(script));
  }

  /** Only for group 0. Each seal makes it true once. */
  #isNewlySealed(): boolean {
    if (this.#state.config.group !== CATALOG_GROUP) return false;
    const before = this.#seal;
    const { phase, attempt } = followRecordOf(this.#state);
    this.#seal = phase === 'sealed' ? attempt : null;
    return this.#seal !== null && this.#seal !== before;
  }

  #newKeys(database: number): MirroredKeys {
    return new MirroredKeys(this.#state, database, this.#sink.fence.ring, this.#shared.onStray);
  }
}
