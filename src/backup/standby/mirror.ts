/**
 * Keeps the target equal to one group of the source (ADR 0076).
 *
 * 1. A replica applies the group's entries. A *round* is a few of them. The keys that it has changed go
 *    to the sink as one unit, as they are at its end. Its mark is the index of its last entry.
 * 2. A round that exceeds a transaction goes in parts. Until the last, its mark is half an index lower.
 * 3. A round ends at each index that a group of the target has stored. So that group skips whole rounds.
 * 4. If the entries after the stored position are gone, the first round stands for all of them. It has
 *    the keys with a newer revision, and those that only the target has.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getU64BE } from '../../base/bytes.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { SHA_BYTES } from '../../core/commands/scripts.ts';
import { CHANGE, ChangeLane } from '../../core/store/change-lane.ts';
import type { StoreState } from '../../core/store/state.ts';
import { CATALOG, DATABASES, SCRIPTS } from '../../core/types.ts';
import type { ClusterConnection } from '../../transfer/connection.ts';
import type { Mark, Moment } from '../../transfer/follow/marks.ts';
import { argumentsOf, type CommandSink } from '../../transfer/follow/sink.ts';
import { type LoadedScript, recordAt, recordsOf, scriptsOf } from '../contents.ts';
import type { Replica } from '../replica.ts';
import { loadOf, MirroredCatalog, toAll } from './catalog.ts';
import { MirroredEtcd } from './etcd.ts';
import { type KeyNotes, type Leftovers, MirroredKeys, type Write } from './keys.ts';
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
  /** For reading the target. */
  readonly connection: ClusterConnection;
  readonly cluster: string;
  readonly tails: readonly Tail[];
  readonly isTargetOpen: boolean;
  readonly notes: KeyNotes;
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
  /** Only group 0 has etcd's keys. */
  readonly #etcd: MirroredEtcd;
  /** The state after the last round. */
  #whole: Moment;

  constructor(shared: Mirroring, tail: Tail) {
    const { sink, connection, tails, isTargetOpen } = shared;
    this.#shared = shared;
    this.#sink = sink;
    this.#tail = tail;
    this.#state = tail.replica.state;
    this.#keys = Array.from({ length: DATABASES }, (_, database) => this.#newKeys(database));
    this.#catalog = new MirroredCatalog(this.#state, { groups: sink.fence.groups, isTargetOpen });
    this.#etcd = new MirroredEtcd(this.#state, sink, connection);
    this.#whole = this.mark.facts!;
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
    await this.#etcd.update();
    sink.reach(this.mark);
  }

  /** Whether the log leads from the replica to the stored position. Each group of the target has one. */
  get canResume(): boolean {
    const stored = this.#stored;
    return !stored.some(isPartial) && stored.every(({ offset }) => offset >= this.mark.offset);
  }

  /** Takes the replica to the index that all groups of the target have reached. */
  async resume(): Promise<void> {
    await this.#replayTo(Math.min(...this.#stored.map(({ offset }) => offset)));
    for (const table of this.#state.tables) this.#keys[table.database]?.adopt(recordsOf(table));
    this.#catalog.update();
    this.#etcd.adopt();
    this.#whole = this.mark.facts!;
  }

  /** Takes the replica to an index that no group of the target has passed. */
  overtake(): Promise<void> {
    return this.#replayTo(Math.max(...this.#stored.map(({ offset }) => offset)));
  }

  /** Rule 4. Call `overtake` before you look for the leftovers, which are by database. */
  async catchUp(leftovers: readonly Leftovers[]): Promise<void> {
    const moments = this.#stored.map(({ facts }) => facts!.whole ?? facts!);
    const revision = Math.min(...moments.map((it) => it.revision));
    this.#whole = { revision, time: Math.min(...moments.map((it) => it.time)) };
    await this.#send(this.#everythingSince(revision, leftovers));
  }

  /** It ends only by throwing. */
  async follow(signal: AbortSignal): Promise<never> {
    const { replica, log } = this.#tail;
    const stored = new Set(this.#stored.map(({ offset }) => offset));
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
      await this.#send(this.#round());
    }
  }

  /** The marks of this group that the target's groups have. */
  get #stored(): Mark[] {
    return this.#sink.stored.flatMap(({ marks }) => marks.get(this.mark.source) ?? []);
  }

  async #replayTo(index: number): Promise<void> {
    const { log } = this.#tail;
    while (this.#state.appliedIndex < index) {
      await log.filled();
      this.#apply(log.take()!);
      if (this.#state.appliedIndex % ROUND_CHANGES === 0) await nextTurn();
    }
  }

  #apply(entry: Uint8Array): void {
    const replica: Replica = this.#tail.replica;
    replica.check(entry, `the source's group ${this.#state.config.group}`);
    replica.apply(entry);
  }

  #noteChanges(): void {
    const changes = this.#changes;
    this.#etcd.noteChanges();
    for (let row = 0; row < changes.count; row++) {
      const table = changes.database[row]!;
      const names = this.#changed.get(table) ?? new Set();
      this.#changed.set(table, names);
      if (changes.kind[row] === CHANGE.FLUSH) this.#flushed.add(table);
      else names.add(latin1(changes.key(row)));
    }
  }

  async #send(round: Iterable<Write>): Promise<void> {
    const [sink, { mark }] = [this.#sink, this];
    const { revision, time } = this.#whole;
    const facts = { ...mark.facts!, whole: { revision, time } };
    await this.#etcd.update();
    sink.raiseRevision(this.#state.revision);
    sink.beginUnit(mark);
    let [commands, bytes] = [0, 0];
    for (const [group, database, words] of round) {
      const args = argumentsOf(words);
      const size = args.source.length + 4 * args.count;
      if (commands === UNIT_COMMANDS || (commands > 0 && bytes + size > UNIT_BYTES)) {
        sink.beginUnit({ ...mark, offset: mark.offset - 0.5, facts });
        sink.endUnit(false);
        await sink.room();
        sink.beginUnit(mark);
        [commands, bytes] = [0, 0];
      }
      sink.add(group, args, database);
      [commands, bytes] = [commands + 1, bytes + size];
    }
    sink.endUnit();
    this.#whole = mark.facts!;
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

  *#everythingSince(revision: number, leftovers: readonly Leftovers[]): Generator<Write> {
    yield* this.#catalog.update();
    yield* this.#loads(scriptsOf(this.#state));
    for (const [database, keys] of this.#keys.entries()) {
      const table = this.#state.tables.find((it) => it.database === database);
      yield* keys.catchUp(table ? recordsOf(table) : [], revision, leftovers[database]!);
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

  #newKeys(database: number): MirroredKeys {
    return new MirroredKeys(this.#state, database, this.#sink.fence.ring, this.#shared.notes);
  }
}
