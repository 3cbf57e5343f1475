/**
 * The loop of an importer that follows a source, whatever its kind (ADR 0073).
 *
 * 1. An attempt reaches the source, closes the target, brings it up to date, and then streams changes.
 * 2. A failure before the target was first closed ends the importer, because it is often a wrong flag.
 *    Later, an outage of either side only begins the next attempt.
 * 3. Groups without changes learn the position only while changes stream. A position that was stored
 *    during the copy would make a part of the source look like all of it.
 * 4. The source may be secured at any time, and may then refuse the importer. So the loop reviews the
 *    source's logins before the target is closed, every second, and after a failure.
 * 5. A cut-over refuses a target that lacks room. The loop warns of that as soon as it is so.
 * 6. An attempt that compares contents has caught up only once it has read all keys, so that a cut-over is short.
 */

import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { assert } from '../../base/assert.ts';
import { EXIT } from '../../base/exit.ts';
import type { ComparisonState, Tip } from '../../core/switch-over/marks.ts';
import type { Progress } from '../../terminal/progress.ts';
import { isPassing, Overtaken, TransferFailure } from '../failure.ts';
import { type Counts, countsOf } from '../safety/counts.ts';
import { lackOfRoom, type Room, roomBehind } from '../safety/room.ts';
import { demandSameCounts } from '../safety/second-check.ts';
import type { SourceWatch } from '../safety/secured-sources.ts';
import { leftText } from './contents.ts';
import type { Fence } from './fence.ts';
import { Heartbeat } from './heartbeat.ts';
import { Lag } from './lag.ts';
import type { Followed } from './origin.ts';
import { CommandSink } from './sink.ts';

const TICK_MS = 100;
const WATCH_MS = 500;
const REVIEW_MS = 1000;
const ROOM_MS = 5000;

/**
 * outage   the next attempt may go on from the stored position
 * gap      the next attempt needs a new snapshot
 * opened   the target takes writes, so the importer's work is done
 */
export type Setback = 'outage' | 'gap' | 'opened';

export interface Occasion {
  /** This signal fires when the attempt has ended. */
  readonly signal: AbortSignal;
  /** This importer has not closed the target yet. */
  readonly isFirst: boolean;
  /** An earlier attempt has ended with a gap, and none has caught up since. */
  readonly needsSnapshot: boolean;
}

/** A kind of source. */
export interface Feed {
  readonly origin: Followed;
  readonly retryMs: number;
  /** Reaches the source and changes nothing. The loop then closes the target, and calls the result. */
  open(occasion: Occasion): Promise<(sink: CommandSink) => Attempt>;
  /** Returns what one of this source's own errors means, or null for any other error. */
  setbackOf(error: unknown): Setback | null;
}

/** Compares the contents of both sides while changes stream (contents.ts). */
export interface Comparer {
  /** It is null while the keys cannot be compared. */
  readonly state: ComparisonState | null;
  /** Whether every key was read at least once. */
  readonly hasScanned: boolean;
  /** It ends only by throwing. */
  run(): Promise<never>;
}

export interface Attempt {
  /** Without one, the cut-over compares the contents itself. */
  readonly comparer?: Comparer;
  /** Copies the source or resumes, and returns the streams of changes. They end only by throwing. */
  start(): Promise<Promise<unknown>[]>;
  /** Returns the ends of the source's histories, or null if the source does not answer. */
  tips(): Promise<readonly Tip[] | null>;
  /** The numbers of keys that the target should have. */
  counts(): Promise<Counts>;
  /** Tells the source what the target has stored. The loop calls it often, also during the copy. */
  acknowledge?(): void;
  /** Only a cluster has this. It returns the source's limits, and how full its groups are. */
  room?(): Room;
  /** Gets the reason for which a cut-over would be refused now, or null. */
  obstacle?(text: string | null): Promise<void>;
}

/** Returns once the target takes writes. */
export const follow = (
  feed: Feed,
  fence: Fence,
  progress: Progress,
  logins: SourceWatch | null = null,
): Promise<void> => new Importer(feed, fence, progress, logins).run();

class Importer {
  readonly #feed: Feed;
  readonly #fence: Fence;
  readonly #progress: Progress;
  readonly #heartbeat: Heartbeat;
  readonly #logins: SourceWatch | null;
  /** The name that this importer's attempts start with, or null until it has closed the target. */
  #name: string | null = null;
  #needsSnapshot = false;
  #reviewed: Promise<void> = Promise.resolve();
  /** The message of the latest setback, which a long outage does not repeat. */
  #said = '';
  #lacksRoom = false;

  constructor(feed: Feed, fence: Fence, progress: Progress, logins: SourceWatch | null) {
    this.#logins = logins;
    this.#feed = feed;
    this.#fence = fence;
    this.#progress = progress;
    this.#heartbeat = new Heartbeat(fence, feed.origin.name, progress);
  }

  run(): Promise<void> {
    return this.#repeat().finally(() => this.#heartbeat.stop());
  }

  /** Rule 4. Reviews run one after the other, and each repeats the failure of an earlier one. */
  #review(): Promise<void> {
    this.#reviewed = this.#reviewed.then(() => this.#logins?.review(true));
    return this.#reviewed;
  }

  async #repeat(): Promise<void> {
    for (; ; await sleep(this.#feed.retryMs)) {
      const ending = new AbortController();
      setMaxListeners(0, ending.signal);
      try {
        if (await this.#isOpened()) return;
        await this.#attempt(ending.signal);
      } catch (error) {
        if (error instanceof Overtaken) continue;
        const setback = this.#feed.setbackOf(error) ?? (isPassing(error) ? 'outage' : null);
        if (setback === 'opened') return;
        ending.abort();
        if (this.#name !== null) await this.#review();
        if (setback === null || (setback === 'outage' && this.#name === null)) throw error;
        this.#needsSnapshot ||= setback === 'gap';
        if (setback === 'outage') this.#heartbeat.noteOutage();
        const message = (error as Error).message.replace(/\.$/, '');
        if (message !== this.#said) this.#progress.say(`note: ${message}. Trying again.`);
        this.#said = message;
      } finally {
        ending.abort();
      }
    }
  }

  /**
   * Whether the target was opened after this importer closed it. It throws if another importer has
   * taken over.
   */
  async #isOpened(): Promise<boolean> {
    return this.#name !== null && !(await this.#fence.isFollowing(this.#name));
  }

  async #attempt(signal: AbortSignal): Promise<void> {
    const occasion = { signal, isFirst: this.#name === null, needsSnapshot: this.#needsSnapshot };
    const attemptOn = await this.#feed.open(occasion);
    if (occasion.isFirst) await this.#logins?.admit();
    // Opening may take long, and the target may have been opened meanwhile.
    if (await this.#isOpened()) throw new Overtaken();
    const sink = await CommandSink.begin(this.#fence, this.#name ?? undefined);
    this.#name = sink.importer;
    this.#heartbeat.start();
    const attempt = attemptOn(sink);
    const acknowledging = every(TICK_MS, signal, () => attempt.acknowledge?.());
    const reviewing = every(REVIEW_MS, signal, () => this.#review());
    await Promise.race([acknowledging, reviewing, this.#stream(attempt, sink, signal)]);
    assert(false, 'internal', 'a stream of changes has ended without an error');
  }

  async #stream(attempt: Attempt, sink: CommandSink, signal: AbortSignal): Promise<void> {
    const streams = await attempt.start();
    [this.#needsSnapshot, this.#said] = [false, ''];
    const { comparer } = attempt;
    if (comparer !== undefined) {
      sink.storeComparison(() => comparer.state);
      streams.push(comparer.run());
    }
    const advancing = every(TICK_MS, signal, () => sink.advance());
    const foreseeing = every(ROOM_MS, signal, () => this.#checkRoom(attempt));
    const lag = new Lag(this.#progress, this.#feed.origin.distanceText);
    let isConfirmed = false;
    const confirming = every(TICK_MS, signal, async () => {
      const isComparing = comparer?.hasScanned === false && comparer.state !== null;
      if (lag.isClose && !isConfirmed && !isComparing)
        isConfirmed = await this.#confirm(attempt, sink, signal);
    });
    await Promise.race([
      advancing,
      foreseeing,
      confirming,
      this.#watch(attempt, sink, lag, signal),
      ...streams,
    ]);
  }

  /**
   * Says that the target has caught up, once both sides count the same keys. Returns false if a
   * side is unavailable.
   */
  async #confirm(attempt: Attempt, sink: CommandSink, signal: AbortSignal): Promise<boolean> {
    const { name, heldCounts = countsOf } = this.#feed.origin;
    const tips = async (): Promise<Tip[]> => {
      signal.throwIfAborted();
      const latest = await attempt.tips();
      if (latest === null) throw new TransferFailure(EXIT.UNAVAILABLE, `${name} does not answer.`);
      return [...latest];
    };
    const catchUp = () => sink.untilStored(tips, signal);
    const origin = { name, tips, heldCounts, counts: () => attempt.counts() };
    try {
      await demandSameCounts({ origin, fence: this.#fence, catchUp }, this.#progress);
    } catch (error) {
      if (signal.aborted || isPassing(error)) return false;
      // The clients of an open target change its counts.
      throw (await this.#isOpened()) ? new Overtaken() : error;
    }
    await this.#checkRoom(attempt);
    if (!signal.aborted)
      this.#progress.say(
        `caught up; ${this.#fence.name} follows ${name}, and you can compare them`,
      );
    return true;
  }

  /** Warns when the target begins to lack room, and says when it has enough again (rule 5). */
  async #checkRoom(attempt: Attempt): Promise<void> {
    // The streams of changes report an outage or a refusal themselves.
    const room = await roomBehind(this.#fence).catch(() => undefined);
    if (room === undefined) return;
    const lack = lackOfRoom(this.#fence, room, attempt.room?.());
    await attempt.obstacle?.(lack).catch(() => {});
    if (this.#lacksRoom === (lack !== null)) return;
    this.#lacksRoom = lack !== null;
    const enough = `${this.#fence.name} has room for the cut-over now`;
    this.#progress.say(lack === null ? enough : `warning: a cut-over would be refused. ${lack}`);
  }

  /** Shows the lag. Without changes, nothing else would tell of a cut-over. */
  #watch(attempt: Attempt, sink: CommandSink, lag: Lag, signal: AbortSignal): Promise<void> {
    return every(WATCH_MS, signal, async () => {
      if (!(await sink.isIntact())) throw new Overtaken();
      const askedAt = performance.now();
      const tips = await attempt.tips();
      if (signal.aborted) return;
      const state = attempt.comparer?.state;
      lag.show(sink.stored, tips, askedAt, state?.left ? `; ${leftText(state)}` : '');
      this.#heartbeat.update(tips !== null, lag.currentAt);
    });
  }
}

async function every(pauseMs: number, signal: AbortSignal, step: () => unknown): Promise<void> {
  for (; !signal.aborted; await sleep(pauseMs)) await step();
}
