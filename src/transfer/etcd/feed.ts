/**
 * An etcd as a feed of the importer's loop (ADR 0073).
 *
 * 1. Changes are stored before their mark. Each names a key's whole state, so it may be repeated.
 * 2. An importer begins with a copy, which writes only the differences. After an outage it resumes
 *    at the mark, and after a gap it copies again.
 * 3. An etcd that is restored from a snapshot keeps its id, and gives out revisions again. So an importer
 *    resumes only if etcd still has the last event that it took.
 * 4. An event cannot mean something else here. So each attempt compares all keys once, and no changed
 *    key again. The first difference causes another copy.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../../base/exit.ts';
import { ETCD_SOURCE } from '../../core/switch-over/marks.ts';
import { isFollowing, type Statuses } from '../../core/switch-over/status.ts';
import type { Progress } from '../../terminal/progress.ts';
import { TransferFailure, unlessPassing } from '../failure.ts';
import type { Fence } from '../follow/fence.ts';
import type { Attempt, Feed, Occasion, Setback } from '../follow/loop.ts';
import type { Followed } from '../follow/origin.ts';
import type { CommandSink } from '../follow/sink.ts';
import { whyNotDelete } from '../safety/guard.ts';
import { Changes, type Event, hasEvent } from './changes.ts';
import { type EtcdClient, OutOfRange } from './client.ts';
import { EtcdComparer } from './comparer.ts';
import { copyKeys, writeChanges } from './copy.ts';
import { atOrNear, countOf, revisionOf } from './keys.ts';
import { followLeases, listingPauseMs, type Sides } from './leases.ts';
import { higherRevisionText } from './load.ts';
import { demandSameEtcd, markAt, originOf, statusesOf } from './origin.ts';
import { EtcdWriter, heldTotal } from './target.ts';

export class EtcdFeed implements Feed {
  readonly origin: Followed;
  readonly retryMs = 500;
  readonly #client: EtcdClient;
  readonly #fence: Fence;
  readonly #progress: Progress;
  /** The operator has given up what the target holds. That counts only once. */
  #isForced: boolean;
  #hasCleared = false;
  #hasCopied = false;
  #hasRepaired = false;
  /** The current watch, and the last event of an earlier one since the copy. */
  #changes: Changes | null = null;
  #lastEvent: Event | null = null;

  constructor(client: EtcdClient, fence: Fence, isForced: boolean, progress: Progress) {
    this.origin = originOf(client);
    this.#client = client;
    this.#fence = fence;
    this.#isForced = isForced;
    this.#progress = progress;
  }

  async open({ signal, needsSnapshot }: Occasion): Promise<(sink: CommandSink) => Attempt> {
    if (needsSnapshot) this.#hasCopied = false;
    const statuses = await statusesOf(this.#fence);
    // This fails for a user who may read only some keys.
    await countOf(this.#client);
    if (!this.#isForced) {
      await demandSameEtcd(this.#client, this.#fence, statuses);
      this.#hasCopied &&= await this.#mayResume();
      if (!this.#hasCopied) await this.#guardKeys(statuses);
    }
    return (sink) => ({
      comparer: new EtcdComparer(this.#sidesOf(sink), signal, (cause) => this.#onDifference(cause)),
      start: () => this.#start(sink, signal),
      counts: () => this.origin.counts(),
      tips: () => this.origin.tips().catch(unlessPassing),
    });
  }

  /** Rule 4. */
  #onDifference(cause: string): void {
    if (!this.#hasRepaired) {
      this.#hasRepaired = true;
      throw new OutOfRange(cause);
    }
    this.#progress.say(`warning: ${cause}. A cut-over would be refused`);
  }

  /** Rule 3. Without an event since the copy, only another copy can tell. */
  async #mayResume(): Promise<boolean> {
    const event = this.#changes?.last ?? this.#lastEvent;
    this.#lastEvent = event;
    if (event === null) return false;
    if (await hasEvent(this.#client, event)) return true;
    const cause = `${this.#client.name} has other writes at revision ${event.kv!.modRevision} than before, as after a restore`;
    this.#progress.say(`warning: ${cause}. Reading all keys again`);
    return false;
  }

  setbackOf(error: unknown): Setback | null {
    return error instanceof OutOfRange ? 'gap' : null;
  }

  /**
   * Compares the numbers of keys. An etcd that is formed again with the same flags has the same id,
   * and an interrupted copy has no mark that names an id.
   */
  async #guardKeys(statuses: Statuses): Promise<void> {
    const [client, fence] = [this.#client, this.#fence];
    if (!statuses.some(isFollowing)) return;
    const { total, revision } = await heldTotal(fence, 'KEYS');
    const keys = await atOrNear(revision, (at) => countOf(client, at));
    const refusal = whyNotDelete(
      { name: fence.name, keys: total, statuses },
      { kind: 'snapshot', source: client.name, keys, histories: [] },
    );
    if (refusal !== null) throw new TransferFailure(EXIT.ERROR, refusal);
  }

  #sidesOf({ fence, attempt }: CommandSink): Sides {
    return { client: this.#client, fence, writer: new EtcdWriter(fence, attempt) };
  }

  async #start(sink: CommandSink, signal: AbortSignal): Promise<Promise<unknown>[]> {
    const [ofKeys, ofLeases] = [this.#sidesOf(sink), this.#sidesOf(sink)];
    const span = this.#hasCopied ? sink.spanOf(ETCD_SOURCE) : null;
    const changes =
      span === null
        ? await this.#copy(sink, ofKeys)
        : await Changes.open(this.#client, { after: span.highest.offset, overlaps: true });
    this.#changes = changes;
    if (span === null) this.#lastEvent = null;
    signal.addEventListener('abort', () => changes.close());
    const leases = await followLeases(ofLeases);
    return [this.#streamKeys(sink, ofKeys.writer, changes), pollLeases(ofLeases, leases, signal)];
  }

  async #copy(sink: CommandSink, sides: Sides): Promise<Changes> {
    if (this.#isForced) await sink.forgetMarks();
    if (sink.sources.size === 0 && !this.#hasCleared) {
      await sides.writer.clear();
      this.#hasCleared = true;
      const { revision } = await heldTotal(this.#fence, 'KEYS');
      if (revision > (await revisionOf(this.#client)))
        this.#progress.say(higherRevisionText(this.#fence, revision));
    }
    this.#isForced = false;
    const changes = await copyKeys(sides, this.#progress);
    this.#hasCopied = true;
    return changes;
  }

  async #streamKeys(sink: CommandSink, writer: EtcdWriter, changes: Changes): Promise<never> {
    for (;;) {
      sink.reach(markAt(this.#client, changes.revision));
      await changes.wait(false);
      await writeChanges(writer, changes);
    }
  }
}

async function pollLeases(sides: Sides, count: number, signal: AbortSignal): Promise<never> {
  for (let leases = count; ; leases = await followLeases(sides)) {
    await sleep(listingPauseMs(leases), null, { signal });
  }
}
