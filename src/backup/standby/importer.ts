/**
 * Keeps a cluster equal to another one, until the cut-over or a promotion (ADR 0076).
 *
 * An attempt loads a snapshot of every group. It copies them if the target has no whole copy yet.
 * Otherwise it sends only what the target lacks. It outlasts an outage of the source.
 */

import { EXIT } from '../../base/exit.ts';
import { AccessError } from '../../client/access.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import { SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import { followRecordOf, incompletenessOf } from '../../core/features/follow/public.ts';
import { builtIndexesOf } from '../../core/features/search/holding.ts';
import { awaitBuilds, stalledText } from '../../core/features/search/public.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { type Obstacle, spanOf } from '../../core/switch-over/marks.ts';
import {
  isFollowing,
  isOfPromotion,
  marksOf,
  type Statuses,
} from '../../core/switch-over/status.ts';
import { DATABASES } from '../../core/types.ts';
import { countText, sizeText } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import { type Account, MISSING_FLAG } from '../../transfer/account.ts';
import type { ClusterConnection } from '../../transfer/connection.ts';
import { notesOn, TransferFailure } from '../../transfer/failure.ts';
import type { Fence } from '../../transfer/follow/fence.ts';
import {
  type Attempt,
  type Feed,
  follow,
  type Occasion,
  type Setback,
} from '../../transfer/follow/loop.ts';
import type { CommandSink } from '../../transfer/follow/sink.ts';
import { PATHS } from '../../transfer/paths.ts';
import type { Counts } from '../../transfer/safety/counts.ts';
import type { CopyGuard } from '../../transfer/safety/open-copy.ts';
import { roomBehind, smallerHomeText } from '../../transfer/safety/room.ts';
import { failureOf } from '../../transfer/switch-over/messages.ts';
import { converse } from '../../transfer/talk.ts';
import { usersInForce, usersOf } from '../contents.ts';
import { BackupError, expecting } from '../failure.ts';
import { contentOf } from '../full.ts';
import { demandComplete } from '../incomplete.ts';
import { lostRules } from '../lost-rules.ts';
import { Replica, useHelper } from '../replica.ts';
import { RestartCheck } from '../restart-check.ts';
import { areDiverged, HistoryCheck, type Verdicts, WrongState } from './history-check.ts';
import { clearHoldings, demandHoldingsFit } from './holdings.ts';
import { keyCounter } from './key-counter.ts';
import type { KeyNotes } from './keys.ts';
import { leftoversOf } from './leftovers.ts';
import { LogQueue } from './log-queue.ts';
import { guardedCluster } from './logins.ts';
import { Mirror, type Mirroring, type Tail } from './mirror.ts';
import { missAll } from './obstacles.ts';
import type { ClusterOrigin } from './origin.ts';
import { weaknessAt } from './settings.ts';
import { awaitingIn, followUsers } from './users.ts';

const RETRY_MS = 1000;

interface Sides {
  readonly origin: ClusterOrigin;
  /** The fence and the connection both lead to the target. */
  readonly fence: Fence;
  readonly connection: ClusterConnection;
  readonly guard: CopyGuard;
  /** Whether the first copy may replace a copy of another history, or an unfinished one with many more keys. */
  readonly isForced?: boolean;
  /** An empty cluster that has taken over is closed only with force. By default a note names it. */
  readonly sparesSuccessor?: boolean;
}

export class ClusterImporter {
  readonly #origin: ClusterOrigin;
  readonly #fence: Fence;
  readonly #connection: ClusterConnection;
  readonly #guard: CopyGuard;
  readonly #account: Account;
  readonly #note: (topic: string, text: string) => void;
  readonly #seenSettings: Mirroring['seenSettings'] = new Map();
  readonly #sparesSuccessor: boolean;
  readonly #history: HistoryCheck;
  /** This importer's name at the target, once it has begun there. */
  #name: string | undefined;
  #tails: Tail[] = [];
  #mirrors: readonly Mirror[] = [];
  /** The texts of the obstacles that the importer has warned of. */
  readonly #warned = new Set<string>();
  #isForced: boolean;
  /** Force is the operator's answer to a mismatch before the start, and not to a later one. */
  #hasFollowed = false;

  constructor(sides: Sides, account: Account) {
    const { origin, fence, connection, isForced = false, sparesSuccessor = false } = sides;
    this.#sparesSuccessor = sparesSuccessor && !isForced;
    this.#isForced = isForced;
    this.#origin = origin;
    this.#fence = fence;
    this.#connection = connection;
    this.#guard = sides.guard;
    this.#account = account;
    this.#note = notesOn(account.progress);
    this.#history = new HistoryCheck(origin, fence);
  }

  /** Returns once the target takes writes. */
  async run(): Promise<void> {
    useHelper();
    const feed: Feed = {
      origin: this.#origin,
      retryMs: RETRY_MS,
      open: (occasion) => this.#open(occasion),
      setbackOf: (error) => this.#setbackOf(error),
    };
    await follow(feed, this.#fence, this.#account.progress).catch((error) => {
      if (error instanceof WrongState) return this.#history.refuse(error.verdicts, this.#name);
      throw error;
    });
    missAll(
      this.#mirrors.flatMap(({ gaps }) => gaps),
      PATHS.switchOver,
      this.#account,
    );
  }

  #setbackOf(error: unknown): Setback | null {
    // The cut-over has set the source's users.
    if (error instanceof AccessError && this.#isSealed) return 'opened';
    if (!(error instanceof BackupError)) return null;
    if (error.code === 'BACKUP_GAP') return 'gap';
    // The target keeps its last complete state, and passes over the entries until the source has one again.
    if (error.code === 'SOURCE_INCOMPLETE' && this.#name !== undefined) return 'gap';
    if (error.code === 'BACKUP_DIVERGED') this.#history.suspect();
    return ['UNAVAILABLE', 'BACKUP_DIVERGED'].includes(error.code) ? 'outage' : null;
  }

  get #isSealed(): boolean {
    const [first] = this.#tails;
    return first !== undefined && followRecordOf(first.replica.state).phase === 'sealed';
  }

  async #open({ signal, isFirst, needsSnapshot }: Occasion) {
    const [fence, { source }] = [this.#fence, this.#origin];
    const statuses = await fence.statuses();
    const before = statuses.filter(({ phase }) => phase === 'following');
    this.#origin.demandFollowedBy(fence, statuses);
    if (before.length === 0) await this.#demandOther();
    if (isFirst) this.#demandUnused(statuses);
    // The first check spares a refused importer the loading of snapshots.
    const isReplacing = areDiverged(await this.#verdictsOn(before));
    const hasPosition = before.length > 0 && spanOf(before, '0') !== null;
    const mayResume = hasPosition && !needsSnapshot && !isReplacing;
    // A source that has just started has no leader yet, and a failure would end the first attempt for good.
    if (isFirst && !mayResume) await this.#origin.tips();
    const tails: Tail[] = [];
    this.#tails = tails;
    const lastEntries = () => tails.map(({ log }) => log.end);
    const restarts = new RestartCheck({
      source,
      progress: this.#account.progress,
      signal,
      lastEntries,
    });
    while (tails.length < source.groups) {
      const replica = await this.#load(tails.length, mayResume, signal);
      tails.push({ replica, log: new LogQueue(source, replica.lastEntry, restarts, signal) });
    }
    // The source may have gone back between two snapshots.
    if (tails.length > 1) await this.#origin.tips(isFirst ? undefined : 0, lastEntries());
    if (isFirst) {
      for (const { replica } of tails) demandHoldingsFit(replica.state, fence, this.#account);
      // Only the snapshots tell of a seal, and the target may have been promoted while they loaded.
      this.#demandUnused(await fence.statuses());
      await this.#guard.admit(await guardedCluster(this.#origin, tails[0]!.replica.state));
      this.#explain();
      const smaller = smallerHomeText(fence, await roomBehind(fence), source.room);
      if (smaller !== null) this.#account.progress.say(smaller);
    }
    const count = keyCounter(tails.map(({ replica }) => replica.state));
    return (sink: CommandSink): Attempt => ({
      counts: async (): Promise<Counts> => count(),
      start: () => this.#start(sink, signal),
      obstacle: (lack) => this.#report(lack),
      room: () => source.room,
      tips: async () => {
        const applied = tails.map(({ replica }) => replica.lastEntry);
        const tips = await this.#origin.tips(0, applied).catch(expecting('UNAVAILABLE'));
        return tips instanceof BackupError ? null : tips;
      },
    });
  }

  #verdictsOn(standby: CommandSink['stored']): Promise<Verdicts> {
    return this.#history.verdictsOn(standby, this.#name, this.#isForced && !this.#hasFollowed);
  }

  async #start(sink: CommandSink, signal: AbortSignal): Promise<Promise<never>[]> {
    this.#name = sink.importer;
    const verdicts = await this.#verdictsOn(sink.stored);
    await this.#history.accept(sink, verdicts);
    const shared: Mirroring = {
      sink,
      connection: this.#connection,
      admit: async (state) => this.#guard.admit(await guardedCluster(this.#origin, state), true),
      cluster: this.#origin.source.cluster,
      tails: this.#tails,
      notes: this.#keyNotes,
      onGaps: (gaps) => this.#warnOf(gaps),
      account: this.#account,
      seenSettings: this.#seenSettings,
    };
    const mirrors = this.#tails.map((tail) => new Mirror(shared, tail));
    this.#mirrors = mirrors;
    const hasCopy = mirrors.every(({ mark }) => sink.spanOf(mark.source) !== null);
    if (areDiverged(verdicts)) {
      const cause = `${this.#origin.name} has gone back to an earlier state`;
      this.#account.progress.say(`${cause}, so its data replaces that of ${this.#fence.name}`);
    }
    const mayResume = hasCopy && !areDiverged(verdicts);
    await (mayResume ? this.#resume(mirrors, verdicts) : this.#copy(sink, mirrors));
    this.#hasFollowed = true;
    return mirrors.map((mirror) => mirror.follow(signal));
  }

  async #demandOther(): Promise<void> {
    const { items } = await this.#fence.demand(['BACKUP', 'STATUS', '0']);
    if (!items.some((it) => textOf(it) === this.#origin.source.cluster)) return;
    throw new TransferFailure(
      EXIT.ERROR,
      `${this.#fence.name} cannot follow itself. Name the new cluster with --to.`,
    );
  }

  /**
   * A service may start the importer again after the target has taken over. That cluster has clients even
   * if it is empty, as one for locks is after a promotion.
   */
  #demandUnused(statuses: Statuses): void {
    if (statuses.some(isFollowing)) return;
    const wording = { source: this.#origin, target: this.#fence };
    const wasStandby = marksOf(statuses).some((it) => it.history === this.#origin.source.cluster);
    if (!statuses.every(({ isEmpty }) => isEmpty))
      throw failureOf({ reason: wasStandby ? 'took-over' : 'holds-keys' }, wording);
    const isActive = statuses.some(isOfPromotion) || (wasStandby && this.#isSealed);
    if (!isActive) return;
    if (this.#sparesSuccessor) throw failureOf({ reason: 'took-over' }, wording);
    const effect = `From now on it refuses their writes, and follows ${this.#origin.name}`;
    this.#note('took-over', `${this.#fence.name} had taken over, and may have clients. ${effect}`);
  }

  /** Loads a snapshot of a source group. With `mayBeOld`, the snapshot that a node already has will do. */
  async #load(group: number, mayBeOld: boolean, signal: AbortSignal): Promise<Replica> {
    const { source } = this.#origin;
    const from = mayBeOld ? { group, index: 1 } : await source.position(group, signal);
    if (!mayBeOld) demandComplete(source.incomplete[group]!);
    const show = (done = 0, total = 0): void =>
      this.#account.progress.show(`loading a snapshot of group ${group}`, done, total, sizeText);
    const bytes = await source.snapshot(from, show, signal);
    const replica = await Replica.load(contentOf(bytes, from, show), group, 'the source');
    if (!mayBeOld) demandComplete(incompletenessOf(replica.state));
    return replica;
  }

  /** Prints notes on what the standby will lack. Call it before the target is closed. */
  #explain(): void {
    const { state } = this.#tails[0]!.replica;
    const notes: string[] = [];
    if (usersOf(state).length > 0) notes.push('users take effect with the cut-over or a promotion');
    notes.push(...HOLDINGS.flatMap(({ standby }) => standby.note?.(state) ?? []));
    for (const { text } of lostRules(state.settings!, this.#fence.ring))
      notes.push(`the cluster ${text}`);
    if (state.settings!.featureLevel < SERVED_LEVEL_MIN)
      notes.push(`a cut-over needs feature level ${SERVED_LEVEL_MIN} in the source too`);
    for (const note of notes) this.#note(note, note);
  }

  #warnOf(gaps: readonly Obstacle[]): void {
    for (const { text, part } of gaps.filter((it) => !this.#warned.has(it.text))) {
      this.#warned.add(text);
      const flag = part === undefined ? '' : ` without ${MISSING_FLAG} ${part}`;
      this.#account.progress.say(`warning: a switch-over would be refused${flag}: ${text}`);
    }
  }

  /** Stores what a switch-over would refuse in the standby itself. `lack` is its lack of room. */
  async #report(lack: string | null): Promise<void> {
    const [first] = this.#mirrors;
    const [fence, states] = [this.#fence, this.#tails.map(({ replica }) => replica.state)];
    const weakness = await weaknessAt(fence, states[0]!);
    const [stalled] = await converse(awaitBuilds(states.flatMap(builtIndexesOf), fence.ask, null));
    const ofIndex =
      stalled === undefined ? [] : [{ text: stalledText(stalled, printable), isTolerated: false }];
    this.#warnOf(ofIndex);
    first!.report([
      ...(lack === null ? ofIndex : [{ text: lack, isTolerated: false }]),
      ...(weakness === null ? [] : [{ text: weakness, isTolerated: true }]),
    ]);
  }

  readonly #keyNotes: KeyNotes = {
    onStray: (key) => {
      const effect = 'Such keys only get its remaining time. Give them a common tag';
      this.#note('stray', `${printable(key)} lies in another group than its lease. ${effect}`);
    },
    onLeftOut: (text) => this.#note(text, text),
  };

  async #resume(mirrors: readonly Mirror[], verdicts: Verdicts): Promise<void> {
    const late = mirrors.filter(({ canResume }) => !canResume);
    for (const mirror of mirrors)
      await (late.includes(mirror) ? mirror.overtake() : mirror.resume());
    if (late.length === 0) return this.#account.progress.say('going on from the stored position');
    const states = this.#tails.map(({ replica }) => replica.state);
    const leftovers = await leftoversOf(this.#connection, states, this.#account.progress);
    for (const mirror of late) {
      const { source: group } = mirror.mark;
      const isSameHistory = verdicts.get(group) === 'same';
      if (!isSameHistory) {
        const cause = `the source cannot show that its group ${group} still has the history that was copied`;
        this.#account.progress.say(`note: ${cause}, so all keys of that group are sent again`);
      }
      await mirror.catchUp(leftovers[mirrors.indexOf(mirror)]!, isSameHistory);
    }
    this.#account.progress.say(
      'going on with the keys that have changed since the stored position',
    );
  }

  async #copy(sink: CommandSink, mirrors: readonly Mirror[]): Promise<void> {
    const tables = this.#tails.flatMap(({ replica }) => replica.state.tables);
    const keys = tables.reduce((sum, it) => sum + (it.database < DATABASES ? it.keys : 0), 0);
    const source = this.#origin.name;
    const histories = [this.#origin.source.cluster];
    const etcdKeys = mirrors.reduce((sum, mirror) => sum + mirror.countOtherKeys(), 0);
    const snapshot = { kind: 'snapshot', source, keys, etcdKeys, histories } as const;
    // The reset forgets which users the source had earlier.
    const earlier = (await awaitingIn(sink.fence)) ?? [];
    await sink.reset(this.#isForced ? { kind: 'forced' } : snapshot);
    // A mirror compares etcd's keys only if the source has used that API. And keys that were given up
    // must be gone before the next attempt meets the guard.
    if (this.#isForced || etcdKeys === 0) await clearHoldings(sink, this.#connection);
    this.#isForced = false;
    await followUsers(
      sink,
      { before: earlier, after: usersInForce(this.#tails[0]!.replica.state) },
      this.#account.progress,
    );
    for (const [group, mirror] of mirrors.entries()) {
      const label = `copying group ${group} of ${mirrors.length}`;
      await mirror.copy((sent) => this.#account.progress.show(`${label}: ${sent} commands`, 0, 0));
    }
    for (const mirror of mirrors) await mirror.endCopy();
    await sink.drain();
    this.#account.progress.say(
      `copied ${countText(keys + etcdKeys, 'key')}; following the changes`,
    );
  }
}
