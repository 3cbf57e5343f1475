/**
 * Keeps a cluster equal to a live Redis, until the cut-over (ADR 0073).
 *
 * An attempt goes on from the marks that the groups have stored, or else copies a snapshot of every
 * master. A broken link is dialled again within the attempt. Any other outage begins the next one.
 */

import type { FileHandle } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../../base/exit.ts';
import { addressText } from '../../client/address.ts';
import { hasFlag, SPANS_KEYS } from '../../core/commands/row.ts';
import { SEARCH_DECLARATIONS } from '../../core/features/search/holding.ts';
import { bytesOfWords, commandsBetween, stalledText } from '../../core/features/search/public.ts';
import type { Mark, Tip } from '../../core/switch-over/marks.ts';
import { countText, sizeText } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import type { Account } from '../account.ts';
import { demandWhole, isPassing, notesOn, TransferFailure, unlessPassing } from '../failure.ts';
import { FileFault } from '../files/records.ts';
import { CommandStream, type Filter, isFlush } from '../follow/command-stream.ts';
import type { Fence } from '../follow/fence.ts';
import { type Attempt, type Feed, follow, type Occasion } from '../follow/loop.ts';
import { SKIP_ADVICE } from '../follow/module-data.ts';
import { groupFor } from '../follow/search-commands.ts';
import type { CommandSink } from '../follow/sink.ts';
import { loadSnapshot } from '../follow/snapshot.ts';
import {
  commandText,
  ModuleCommand,
  type OnSkipped,
  SlotsChanged,
  StreamFault,
  type Unit,
} from '../follow/units.ts';
import { RdbFile, SlotWasMoving } from '../rdb/rdb-file.ts';
import { type Change, isMigration } from '../replayed/stream-words.ts';
import { type Counts, totalOf } from '../safety/counts.ts';
import { guardDeletion } from '../safety/guard.ts';
import { demandKeys } from '../safety/second-check.ts';
import type { SourceWatch } from '../safety/secured-sources.ts';
import { sendingTo } from '../search-indexes.ts';
import { indexesOfRedis, type RedisIndexes, reportIndexGaps } from './index-definitions.ts';
import { KeyComparer } from './key-comparer.ts';
import { withExactTimes } from './old-expiry.ts';
import type { Master, RedisOrigin } from './origin.ts';
import { checkSource, demandMovable } from './prerequisites.ts';
import { LinkLost, ReplicaLink } from './replica-link.ts';
import { withWholeDocuments } from './rewrites.ts';

const RETRY_MS = 250;

/** The attempt cannot go on, but the next one can. */
class StartOver extends Error {
  /** Whether the next attempt needs a snapshot even if Redis could go on from the stored marks. */
  readonly needsSnapshot: boolean;

  constructor(reason: string, needsSnapshot = false) {
    super(reason);
    this.needsSnapshot = needsSnapshot;
  }
}

export interface Following {
  readonly origin: RedisOrigin;
  readonly fence: Fence;
  /** Whether to follow even a Redis that has lost its keys. */
  readonly isForced: boolean;
  readonly logins: SourceWatch;
}

/** Follows Redis until the cut-over. It outlasts outages of either side, once it has begun. */
export async function followRedis(following: Following, account: Account) {
  const { origin, fence, isForced, logins } = following;
  await checkSource(origin, fence, account.progress);
  await demandMovable(origin, fence, account, 'Nothing was copied.');
  const feed: Feed = {
    origin,
    retryMs: RETRY_MS,
    async open({ signal, isFirst, needsSnapshot }) {
      // This throws for a Redis Cluster whose slots are moving.
      const masters = await origin.settledMasters();
      const forcing = { isForced: isForced && isFirst, followsFlushes: isForced };
      const terms = { masters, signal, needsSnapshot, ...forcing };
      return (sink) => new RedisAttempt(origin, sink, account, terms);
    },
    setbackOf(error) {
      if (!(error instanceof StartOver)) return null;
      return error.needsSnapshot ? 'gap' : 'outage';
    },
  };
  await follow(feed, fence, account.progress, logins);
}

interface Terms extends Omit<Occasion, 'isFirst'>, Pick<Following, 'isForced'> {
  readonly masters: readonly Master[];
  /** Unlike `isForced`, it holds beyond the first attempt. */
  readonly followsFlushes: boolean;
}

class RedisAttempt implements Attempt {
  readonly comparer: KeyComparer;
  readonly #origin: RedisOrigin;
  readonly #sink: CommandSink;
  readonly #account: Account;
  readonly #note: ReturnType<typeof notesOn>;
  readonly #terms: Terms;
  /** The link to each master, by the name of its source. */
  readonly #links = new Map<string, ReplicaLink>();
  readonly #files: FileHandle[] = [];
  readonly #masters: readonly Master[];

  constructor(origin: RedisOrigin, sink: CommandSink, account: Account, terms: Terms) {
    this.#terms = terms;
    this.#masters = terms.masters;
    this.#origin = origin;
    this.#sink = sink;
    this.#account = account;
    this.#note = notesOn(account.progress);
    this.comparer = new KeyComparer(origin, sink, account.progress, terms.signal);
    terms.signal.addEventListener('abort', () => this.close());
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
    for (const file of this.#files.splice(0)) void file.close();
  }

  async start(): Promise<Promise<void>[]> {
    // Even an attempt to resume may make Redis take a snapshot.
    const indexes = await this.#readIndexes();
    const resumed = this.#terms.needsSnapshot ? null : await this.#resume();
    if (resumed !== null) this.#account.progress.say('going on from the stored position');
    const starts = resumed ?? (await this.#copy(indexes));
    return this.#masters.map((master, at) => this.#stream(master, starts[at]!));
  }

  /** Returns the mark from which each master resumes, or null if one of them needs a new snapshot. */
  async #resume(): Promise<Mark[] | null> {
    const spans = this.#masters.map(({ source }) => this.#sink.spanOf(source));
    if (spans.includes(null) || this.#sink.sources.size !== spans.length) return null;
    for (const [at, master] of this.#masters.entries()) {
      const { lowest, highest } = spans[at]!;
      // A new master may have the lowest mark, and lack changes that another group has applied.
      for (const mark of new Set([highest, lowest.offset < highest.offset ? lowest : highest])) {
        const { isFull } = await this.#dial(master, mark);
        if (!isFull) continue;
        const remedy = 'If it has not restarted, raise its repl-backlog-size.';
        const server = `Redis at ${addressText(master.address)}`;
        this.#account.progress.say(
          `note: ${server} cannot go on from the stored position. ${remedy}`,
        );
        return null;
      }
    }
    return spans.map((span) => span!.lowest);
  }

  /**
   * Empties the cluster for a new snapshot. If Redis seems to have lost its data, the guard keeps
   * the cluster's, which is the only copy.
   */
  async #empty(histories: readonly string[]): Promise<void> {
    const [source, keys] = [this.#origin.name, totalOf(await this.counts())];
    await this.#sink.reset(
      this.#terms.isForced ? { kind: 'forced' } : { kind: 'snapshot', source, keys, histories },
    );
  }

  counts(): Promise<Counts> {
    return this.#origin.counts();
  }

  /** Every master of a Redis Cluster has all definitions. */
  #readIndexes(): Promise<RedisIndexes> {
    const { address } = this.#masters[0]!;
    return this.#origin.using(address, (redis) => indexesOfRedis(sendingTo(redis)));
  }

  /**
   * A snapshot has the definitions only in the module's own format. They are those of `before`, if
   * Redis still has the same. Returns the commands that declare them, each with its group.
   */
  async #indexesOfSnapshot(before: RedisIndexes) {
    const now = await this.#readIndexes();
    const { declarations } = now;
    if (commandsBetween(before.declarations, declarations).length > 0)
      throw new StartOver('a search index has changed during the snapshot.', true);
    if (!this.#account.allows(SEARCH_DECLARATIONS)) reportIndexGaps(now, this.#account);
    demandWhole(this.#account);
    const { ring } = this.#sink.fence;
    return declarations.map((it) => [groupFor(ring, it), bytesOfWords(it)] as const);
  }

  async #copy(indexesBefore: RedisIndexes): Promise<Mark[]> {
    const account = this.#account;
    account.progress.say(`asking for a snapshot of ${countText(this.#masters.length, 'master')}`);
    const receive = async (master: Master) => {
      const known = this.#links.get(master.source);
      const link = known?.isFull ? known : await this.#dial(master, null);
      const handle = await link.snapshot((bytes, total) => {
        const label = `receiving the snapshot${total === 0 ? `: ${sizeText(bytes)}` : ''}`;
        account.progress.show(label, bytes, total, sizeText);
      });
      this.#files.push(handle);
      if (this.#terms.signal.aborted) this.close();
      const mark = {
        source: master.source,
        history: link.history,
        offset: link.offset,
        database: 0,
      };
      return { handle, mark };
    };
    const snapshots = await Promise.all(this.#masters.map(receive)).catch(throwFault);
    // The masters take their snapshots at different times, so a slot that has moved could be in two or none.
    if (this.#masters[0]!.isInCluster) this.#demandSame(await this.#origin.tips());
    const indexes = await this.#indexesOfSnapshot(indexesBefore);
    await this.#empty(snapshots.map(({ mark }) => mark.history));
    const knowsIndexes = indexes.length > 0 || account.allows(SEARCH_DECLARATIONS);
    let keys = 0;
    for (const [at, { handle, mark }] of snapshots.entries()) {
      const file = await RdbFile.of(handle);
      if (file === null) throw new TransferFailure(EXIT.ERROR, "Redis' snapshot is no RDB file.");
      mark.database = await file.selectedDatabase().catch(throwFault);
      const { skipsModuleData } = this.#origin;
      const parts = { withLibraries: at === 0, knowsIndexes, skipsModuleData };
      keys += await loadSnapshot(this.#sink, file, account, parts).catch(throwFault);
      await handle.close();
    }
    // An index would count each key's work against the limit of its request, so the keys come first.
    for (const [group, words] of indexes) this.#sink.write(group, words, 0);
    await this.#sink.drain();
    await demandKeys(this.#sink.fence, keys);
    for (const name of await this.#sink.fence.awaitIndexes(account.progress))
      account.progress.say(`warning: a cut-over would be refused: ${stalledText(name, printable)}`);
    account.progress.say(`copied ${countText(keys, 'key')}; following the changes`);
    return snapshots.map(({ mark }) => mark);
  }

  async #stream(first: Master, start: Mark): Promise<void> {
    for (let [master, mark] = [first, start]; ;) {
      const link = this.#links.get(master.source)!;
      const from = { ...mark, history: link.history };
      const stream = new CommandStream(this.#sink, from, this.#filterFor(master), this.#onSkipped);
      const beforeFlush = (unit: Unit) => this.#guardFlush(master, unit);
      try {
        for await (const chunk of link.commands()) await stream.feed(chunk, beforeFlush);
      } catch (error) {
        if (!(error instanceof LinkLost) || this.#terms.signal.aborted) throwFault(error);
        this.#account.progress.say(`note: ${(error as Error).message} Trying again.`);
      }
      mark = stream.mark;
      master = await this.#redial(mark);
    }
  }

  /** Stops before a flush of most keys, when the cluster has every earlier change of that master. */
  async #guardFlush({ isInCluster }: Master, { mark, changes }: Unit): Promise<void> {
    const sink = this.#sink;
    const hasBegun = sink.fence.groups.some((group) => sink.has(group, mark));
    if (!this.#terms.followsFlushes && !hasBegun) {
      await sink.drain();
      const flushes = changes.filter(isFlush);
      const isOfAll = flushes.some(({ command }) => command.name === 'flushall');
      const databases = isOfAll ? null : flushes.map(({ database }) => database);
      await guardDeletion(sink.fence, { kind: 'flush', source: this.#origin.name, databases });
    }
    if (isInCluster) throw new StartOver('a master was emptied.', true);
  }

  /** A stream may name any number of keys, so each command is named only once. */
  get #onSkipped(): OnSkipped | null {
    if (!this.#origin.skipsModuleData) return null;
    return (args) => {
      const text = `left out ${commandText(args)}, and every later such command. --compare lists the keys`;
      this.#note(args.text(0).toUpperCase(), text);
    };
  }

  async #redial(mark: Mark): Promise<Master> {
    for (; ; await sleep(RETRY_MS)) {
      try {
        const masters = await this.#origin.masters();
        this.#demandSame(masters);
        const master = masters.find(({ source }) => source === mark.source)!;
        if ((await this.#dial(master, mark)).isFull) throw new StartOver('Redis cannot go on.');
        this.#account.progress.say(`going on with Redis at ${addressText(master.address)}`);
        return master;
      } catch (error) {
        if (!isPassing(error) || this.#terms.signal.aborted) throw error;
      }
    }
  }

  async #dial({ source, address }: Master, from: Mark | null): Promise<ReplicaLink> {
    this.#links.get(source)?.close();
    const feeder = await this.#origin.feederOf(address, from?.offset);
    const link = await ReplicaLink.open(this.#origin, feeder, from);
    if (this.#origin.isReplica) {
      const role = feeder === address ? 'master' : 'replica';
      const why = feeder === address ? ', because the URL names no replica in sync with it' : '';
      this.#account.progress.say(`replicating from the ${role} at ${addressText(feeder)}${why}`);
    }
    this.#links.set(source, link);
    if (this.#terms.signal.aborted) link.close();
    return link;
  }

  #filterFor({ source, address, isInCluster, isOld, hasOtherJson }: Master): Filter {
    const hasLibraries = source === this.#masters[0]!.source;
    return (all) => {
      const own = isInCluster ? ofOneMaster(all, hasLibraries) : all;
      const units = this.comparer.changed.noting(source, own);
      if (!isOld && !hasOtherJson) return units;
      return this.#origin.using(address, async (redis) => {
        const timed = isOld ? await withExactTimes(unswapped(units), redis) : units;
        return hasOtherJson ? withWholeDocuments(timed, redis) : timed;
      });
    };
  }

  #demandSame(sources: readonly { readonly source: string }[]): void {
    const [now, before] = [sources, this.#masters].map((all) => all.map((it) => it.source).join());
    if (now !== before) throw new StartOver('slots have moved in the Redis Cluster.');
  }

  acknowledge(): void {
    for (const [source, link] of this.#links) {
      const stored = this.#sink.spanOf(source)?.lowest;
      link.acknowledge(stored?.history === link.history ? stored.offset : 0);
    }
  }

  async tips(): Promise<Tip[] | null> {
    const tips = await this.#origin.tips().catch(unlessPassing);
    if (tips !== null) this.#demandSame(tips);
    return tips;
  }
}

/** In a Redis Cluster, a command without keys concerns only the slots of its master. */
function* ofOneMaster(units: Iterable<Unit>, hasLibraries: boolean): Generator<Unit> {
  for (const unit of units) {
    for (const change of unit.changes) {
      if (change.command.name === 'ft.dropindex')
        throw new StartOver('a search index was dropped.', true);
      // A flush starts over too, once it has passed its guard.
      if (hasFlag(change.command, SPANS_KEYS) && !isFlush(change))
        throw new StartOver('a master was emptied.', true);
      if (isMigration(change)) throw new StartOver('a key has moved to another master.', true);
    }
    const isKept = ({ command }: Change) =>
      command.scope !== 'libraries' && command.scope !== 'index';
    yield hasLibraries ? unit : { changes: unit.changes.filter(isKept), mark: unit.mark };
  }
}

/**
 * Starts over at a SWAPDB, because expiry times that were read before it arrived may be those of
 * the other database.
 */
function* unswapped(units: Iterable<Unit>): Generator<Unit> {
  for (const unit of units) {
    if (unit.changes.some(({ command }) => command.scope === 'databases')) {
      throw new StartOver('before Redis 7, SWAPDB needs a new snapshot.', true);
    }
    yield unit;
  }
}

function throwFault(error: unknown): never {
  if (error instanceof SlotsChanged || error instanceof SlotWasMoving)
    throw new StartOver('slots are moving or were emptied in the Redis Cluster.', true);
  const { syscall, message } = error as NodeJS.ErrnoException;
  if (syscall !== undefined) {
    const remedy = 'Set TMPDIR to a folder with room for the snapshot.';
    throw new TransferFailure(EXIT.ERROR, `cannot use a temporary file (${message}). ${remedy}`);
  }
  if (!(error instanceof StreamFault || error instanceof FileFault)) throw error;
  const place =
    error instanceof FileFault ? `byte ${error.line} of its snapshot` : `offset ${error.offset}`;
  const advice = error instanceof ModuleCommand ? ` ${SKIP_ADVICE}.` : '';
  throw new TransferFailure(
    EXIT.ERROR,
    `cannot follow Redis at ${place}: ${error.message}.${advice}`,
  );
}
