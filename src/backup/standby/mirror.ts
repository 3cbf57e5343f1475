/**
 * Keeps the target equal to one group of the source (ADR 0076).
 *
 * 1. A replica applies the group's entries. A *round* is a few of them. The keys that it has changed go
 *    to the sink as one unit, as they are at its end. Its mark is the index of its last entry.
 * 2. A round that exceeds a transaction goes in parts. Until the last, its mark is half an index lower.
 * 3. A round ends at each index that a group of the target has stored. So that group skips whole rounds.
 * 4. If the entries after the stored position are gone, the first round stands for all of them. It has
 *    the keys with a newer revision, and those that only the target has. If the source cannot prove that
 *    it has the stored history, revisions tell nothing, and that round has all keys.
 * 5. Where the replica passes a stored position, it must have the state that the position names.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { assert } from '../../base/assert.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { CHANGE, ChangeLane } from '../../core/engine/change-lane.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { headsInFileOrder } from '../../core/engine/stored-records.ts';
import { etcdOf } from '../../core/features/etcd/public.ts';
import { incompletenessOf } from '../../core/features/follow/public.ts';
import { type Holding, type Mirrored, toAll, type Write } from '../../core/features/holding.ts';
import type { Setting, SettingValue } from '../../core/setting-table.ts';
import { entryOf } from '../../core/switch-over/history.ts';
import type {
  GroupFacts,
  Mark,
  Moment,
  Obstacle,
  StoredSettings,
} from '../../core/switch-over/marks.ts';
import { CATALOG, CATALOG_GROUP, DATABASES } from '../../core/types.ts';
import type { Account } from '../../transfer/account.ts';
import { argumentsOf, BATCH_WORK_MAX, isLongCommand } from '../../transfer/batcher.ts';
import type { ClusterConnection } from '../../transfer/connection.ts';
import type { CommandSink } from '../../transfer/follow/sink.ts';
import { carriersIn } from '../../transfer/holdings.ts';
import { converse } from '../../transfer/talk.ts';
import { demandComplete } from '../incomplete.ts';
import { hashText, type Replica } from '../replica.ts';
import { mirroredUsers } from './catalog.ts';
import { WrongState } from './history-check.ts';
import { standbyOf } from './holdings.ts';
import { gapsOf, type KeyNotes, type Leftovers, MirroredKeys } from './keys.ts';
import type { LogQueue } from './log-queue.ts';
import { obstaclesOf } from './obstacles.ts';
import { mirroredSettings, storedSettingsOf } from './settings.ts';

const ROUND_CHANGES = 2000;
const ROUND_BYTES = 512 * 1024;
const UNIT_COMMANDS = 20_000;
const UNIT_BYTES = 12 * 1024 * 1024;

/** Whether the mark is that of a round which has arrived only in part (rule 2). */
export const isPartial = ({ offset }: Mark): boolean => !Number.isInteger(offset);

export interface Tail {
  readonly replica: Replica;
  readonly log: LogQueue;
}

/** What the mirrors of all groups share. */
export interface Mirroring {
  readonly sink: CommandSink;
  /** The connection through which the target is read. */
  readonly connection: ClusterConnection;
  /** Returns once the target is no more open than the users of this state of group 0, or else throws. */
  readonly admit: (state: StoreState) => Promise<void>;
  readonly cluster: string;
  readonly tails: readonly Tail[];
  readonly account: Account;
  /** The source's settings as this importer last saw them, also in earlier attempts. */
  readonly seenSettings: Map<Setting, SettingValue>;
  readonly notes: KeyNotes;
  /** Hears of a group's gaps after each step. */
  readonly onGaps: (gaps: readonly Obstacle[]) => void;
}

/** The `MirrorStep` of the holdings, with what the keys need for rules 1 and 4. */
export type Step =
  | { readonly kind: 'copy' | 'resume' }
  | { readonly kind: 'catch-up'; readonly since: number; readonly leftovers: readonly Leftovers[] }
  | {
      readonly kind: 'round';
      readonly changed: Map<number, Set<string>>;
      readonly flushed: Set<number>;
    };

export interface MirroredPart {
  /** Does what cannot be in the step's transaction. It comes first, so it is never behind the position. */
  prepare?(step: Step): Promise<void>;
  writes?(step: Step): Iterable<Write>;
}

export class Mirror {
  readonly #shared: Mirroring;
  readonly #sink: CommandSink;
  readonly #tail: Tail;
  readonly #state: StoreState;
  readonly #changes = new ChangeLane();
  /** The mirrored keys of each database. */
  readonly #keys: MirroredKeys[];
  /** What mirrors each holding that this group carries. */
  readonly #holdings = new Map<Holding, Mirrored>();
  readonly #parts: readonly MirroredPart[];
  /** Only the mark of group 0 has the source's settings. */
  readonly #settings: (() => StoredSettings) | null;
  /** The state after the last round. */
  #whole: Moment;
  /** The facts of the positions that the target had at the start, by the index of their last entry. */
  readonly #expected: Map<number, GroupFacts>;
  /** The mark of the last step, and the obstacles that the importer has found in the standby itself. */
  #reached: Mark | null = null;
  #ofStandby: readonly Obstacle[] = [];

  constructor(shared: Mirroring, tail: Tail) {
    const { sink, connection, tails } = shared;
    this.#shared = shared;
    this.#sink = sink;
    this.#tail = tail;
    this.#state = tail.replica.state;
    this.#keys = Array.from({ length: DATABASES }, (_, database) => this.#newKeys(database));
    const sources = tails.map(({ replica }) => replica.state);
    const standby = standbyOf(sink, connection, sources, shared.account);
    for (const holding of HOLDINGS) {
      const mirrored = holding.standby.mirror(this.#state, standby);
      if (mirrored !== null) this.#holdings.set(holding, mirrored);
    }
    this.#parts = this.#newParts();
    this.#settings =
      this.#state.config.group === CATALOG_GROUP ? storedSettingsOf(this.#state) : null;
    this.#whole = this.mark.facts!;
    this.#expected = new Map(this.#stored.map((mark) => [entryOf(mark), mark.facts!]));
    // A flush must spare the keys that came from other groups.
    this.#changes.listsFlushedKeys = tails.length > 1;
  }

  get mark(): Mark {
    const { config, appliedIndex, appliedTerm, revision, logTime, clockOffset } = this.#state;
    const etcd = etcdOf(this.#state);
    const facts = {
      revision,
      etcdRevision: etcd?.revision ?? 0,
      time: logTime - clockOffset,
      term: appliedTerm,
      stamp: logTime,
      hash: hashText(this.#state),
      ...(this.#settings && { settings: this.#settings() }),
    };
    const history = this.#shared.cluster;
    return { source: `${config.group}`, history, offset: appliedIndex, database: 0, facts };
  }

  /** What the standby lacks of this group after the last step. */
  get gaps(): Obstacle[] {
    const ofHoldings = [...this.#holdings.values()].flatMap((it) => it.gaps?.() ?? []);
    return obstaclesOf([...gapsOf(this.#keys), ...ofHoldings], this.#shared.account);
  }

  /** Stores these obstacles with the position, even if the source is idle. */
  report(obstacles: readonly Obstacle[]): void {
    this.#ofStandby = obstacles;
    if (this.#reached !== null) this.#sink.reach(this.#reach(this.#reached));
  }

  /** Returns the mark of a step whose writes are all made, with its obstacles. */
  #reach(mark: Mark): Mark {
    const { gaps } = this;
    const obstacles = [...gaps, ...this.#ofStandby];
    this.#reached = mark;
    this.#shared.onGaps(gaps);
    return obstacles.length === 0 ? mark : { ...mark, facts: { ...mark.facts!, obstacles } };
  }

  /** Writes the replica to an empty target. `advance` gets the number of commands so far. */
  async copy(advance: (commands: number) => void): Promise<void> {
    const sink = this.#sink;
    this.#expected.clear();
    sink.raiseRevision(this.#state.revision);
    let commands = 0;
    for (const [group, database, words] of await this.#writesOf({ kind: 'copy' })) {
      sink.write(group, words, database);
      commands++;
      if (!sink.isFull) continue;
      await sink.room();
      advance(commands);
    }
  }

  /** Completes the copy. Call it when the keys of all groups are written. */
  async endCopy(): Promise<void> {
    const sink = this.#sink;
    for (const [group, database, words] of this.#writesAfterKeys()) {
      sink.write(group, words, database);
      if (sink.isFull) await sink.room();
    }
    sink.reach(this.#reach(this.mark));
  }

  /** Counts the keys that a copy brings besides those of the databases. */
  countOtherKeys(): number {
    return [...this.#holdings.values()].reduce((sum, it) => sum + (it.countKeys?.() ?? 0), 0);
  }

  /** Whether the log leads from the replica to the stored position. Each group of the target has one. */
  get canResume(): boolean {
    const stored = this.#stored;
    return !stored.some(isPartial) && stored.every(({ offset }) => offset >= this.mark.offset);
  }

  /** Takes the replica to the index that all groups of the target have reached. */
  async resume(): Promise<void> {
    await this.#replayTo(Math.min(...this.#stored.map(({ offset }) => offset)));
    assert(this.canResume, 'internal', 'a replica has passed the position that it resumes from');
    for (const _ of await this.#writesOf({ kind: 'resume' }));
    this.#sink.reach(this.#reach(this.mark));
    this.#whole = this.mark.facts!;
  }

  /** Takes the replica to an index that no group of the target has passed. */
  overtake(): Promise<void> {
    return this.#replayTo(Math.max(...this.#stored.map(({ offset }) => offset)));
  }

  /**
   * Sends all that has changed since the stored position as one round (rule 4). Call `overtake`
   * before you look for the leftovers, which are by database.
   */
  async catchUp(leftovers: readonly Leftovers[], isSameHistory: boolean): Promise<void> {
    const moments = this.#stored.map(({ facts }) => facts!.whole ?? facts!);
    const revision = isSameHistory ? Math.min(...moments.map((it) => it.revision)) : 0;
    this.#whole = { revision, time: Math.min(...moments.map((it) => it.time)) };
    await this.#send({ kind: 'catch-up', since: revision, leftovers });
  }

  /** Applies the source's log, and sends round after round. It ends only by throwing. */
  async follow(signal: AbortSignal): Promise<never> {
    const { replica, log } = this.#tail;
    const stored = new Set(this.#stored.map(({ offset }) => offset));
    replica.out.changes = this.#changes;
    for (; ; await nextTurn()) {
      await log.filled();
      signal.throwIfAborted();
      const round: Step = {
        kind: 'round',
        changed: new Map(),
        flushed: new Set(),
      };
      let [changes, bytes, work] = [0, 0, 0];
      while (changes < ROUND_CHANGES && bytes < ROUND_BYTES && work < BATCH_WORK_MAX) {
        const entry = log.take();
        if (entry === null) break;
        this.#apply(entry);
        work += this.#state.budget.spent;
        this.#noteChanges(round);
        [changes, bytes] = [changes + this.#changes.count, bytes + entry.length];
        if (stored.has(this.#state.appliedIndex)) break;
      }
      await this.#send(round, work);
    }
  }

  /** The marks of this group that the target's groups have. */
  get #stored(): Mark[] {
    return this.#sink.stored.flatMap(({ marks }) => marks.get(this.mark.source) ?? []);
  }

  async #replayTo(index: number): Promise<void> {
    const { log } = this.#tail;
    this.#demandExpected();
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
    this.#demandExpected();
  }

  /** Rule 5. A position of an earlier version has no hash. */
  #demandExpected(): void {
    const { config, appliedIndex } = this.#state;
    const expected = this.#expected.get(appliedIndex);
    if (expected === undefined) return;
    const { revision, time, hash } = this.mark.facts!;
    if (
      expected.revision === revision &&
      expected.time === time &&
      (expected.hash ?? hash) === hash
    )
      return;
    throw new WrongState(`${config.group}`);
  }

  #noteChanges({ changed, flushed }: Step & { kind: 'round' }): void {
    const changes = this.#changes;
    const holdings = [...this.#holdings.values()];
    for (const holding of holdings) holding.noteEntry?.();
    for (let row = 0; row < changes.count; row++) {
      const table = changes.database[row]!;
      if (table === CATALOG && holdings.some((it) => it.claims?.(changes.key(row)))) continue;
      const names = changed.getOrInsertComputed(table, () => new Set());
      if (changes.kind[row] === CHANGE.FLUSH) flushed.add(table);
      else names.add(latin1(changes.key(row)));
    }
  }

  /** `work` is what the step's entries have cost the replica. */
  async #send(step: Step, work = 0): Promise<void> {
    const [sink, { mark }] = [this.#sink, this];
    const { revision, time } = this.#whole;
    const facts = { ...mark.facts!, whole: { revision, time }, obstacles: this.gaps };
    const partial = { ...mark, offset: mark.offset - 0.5, facts };
    const round = await this.#writesOf(step);
    sink.raiseRevision(this.#state.revision);
    sink.beginUnit(mark, partial);
    let [commands, bytes] = [0, 0];
    for (const [group, database, words] of round) {
      const args = argumentsOf(words);
      // A unit has room for one long command beside the others, because its long words are sent ahead.
      const isLong = isLongCommand(args.bytes, args.count);
      const size = isLong ? UNIT_BYTES / 2 + 1 : args.source.length + 4 * args.count;
      if (commands === UNIT_COMMANDS || (commands > 0 && bytes + size > UNIT_BYTES)) {
        sink.beginUnit(partial);
        sink.endUnit(false);
        await sink.room();
        sink.beginUnit(mark, partial);
        [commands, bytes] = [0, 0];
      }
      sink.add(group, args, database);
      [commands, bytes] = [commands + 1, bytes + size];
    }
    sink.beginUnit(this.#reach(mark));
    sink.endUnit(true, work);
    this.#whole = mark.facts!;
    assert(mark.offset === this.#state.appliedIndex, 'internal', 'a replica moved during a round');
    sink.flush();
    if (sink.isFull) await sink.room();
  }

  async #writesOf(step: Step): Promise<Iterable<Write>> {
    if (step.kind !== 'resume') demandComplete(incompletenessOf(this.#state));
    for (const part of this.#parts) await part.prepare?.(step);
    return this.#preparedWrites(step);
  }

  *#preparedWrites(step: Step): Generator<Write> {
    for (const part of this.#parts) yield* part.writes?.(step) ?? [];
    if (step.kind !== 'copy') yield* this.#writesAfterKeys();
  }

  *#writesAfterKeys(): Generator<Write> {
    for (const holding of this.#holdings.values()) yield* holding.writesAfterKeys?.() ?? [];
  }

  /** Where several groups have copies of a part, one of them carries it. */
  #newParts(): MirroredPart[] {
    const [state, shared] = [this.#state, this.#shared];
    const onlyIn = (group: number, part: MirroredPart) =>
      group === state.config.group ? part : {};
    return carriersIn<MirroredPart>({
      settings: onlyIn(CATALOG_GROUP, mirroredSettings(state, shared)),
      users: onlyIn(CATALOG_GROUP, mirroredUsers(state, shared)),
      holding: (holding) => {
        const mirrored = this.#holdings.get(holding);
        return {
          prepare: async (step) => mirrored?.prepare && (await converse(mirrored.prepare(step))),
          writes: (step) => mirrored?.writes?.(step) ?? [],
        };
      },
      keys: { writes: (step) => this.#keyWrites(step) },
      leases: 'with-keys',
    });
  }

  *#keyWrites(step: Step): Generator<Write> {
    // A large step arrives in parts. So its removals come first, and free the quota for the rest.
    if (step.kind === 'catch-up') {
      for (const [database, keys] of this.#keys.entries())
        yield* keys.removeLeftovers(step.leftovers[database]!);
    }
    for (const [database, keys] of this.#keys.entries()) {
      if (step.kind !== 'round') {
        const table = this.#state.tables.find((it) => it.database === database);
        const records = table ? headsInFileOrder(table) : [];
        if (step.kind === 'catch-up')
          yield* keys.catchUp(records, step.since, step.leftovers[database]!);
        else if (step.kind === 'copy') yield* keys.copy(records);
        else keys.adopt(records);
      } else if (step.changed.has(database)) {
        if (step.flushed.has(database) && !this.#changes.listsFlushedKeys) {
          this.#keys[database] = this.#newKeys(database);
          yield* toAll(this.#sink.fence.groups, ['FLUSHDB'], database);
          for (const it of this.#holdings.values()) it.noteFlush?.(database);
        }
        yield* this.#keys[database]!.update(step.changed.get(database)!);
      }
    }
  }

  #newKeys(database: number): MirroredKeys {
    return new MirroredKeys(this.#state, database, this.#sink.fence.ring, this.#shared.notes);
  }
}
