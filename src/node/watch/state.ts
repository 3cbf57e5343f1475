/**
 * Watches and client tracking. step.ts has their part of a turn.
 * sim/check/protocols/watch.ts has the invariants.
 *
 * A node keeps the latest changes of keys in one *history*, in the order of apply. A *watcher* is
 * only a position in it, so a slow client costs no memory. Its *cursor* names the same place by
 * revisions, which are equal on all nodes. A watcher gets each change once and in order, or it is
 * ended with a code, and its client may go on from the cursor at any node.
 *
 * A *tracker* reads the same history for a client's cache, and sends only the names of changed keys.
 * It has no cursor. Where it may have missed a change, it tells the client to drop the whole cache.
 */

import { RespWriter } from '../../core/commands/writer.ts';
import { type History, HistoryReader } from '../../core/engine/history.ts';
import type { NodeConfig } from '../config.ts';
import { Backfills } from './backfill.ts';
import type { Interest } from './interest.ts';
import { Rounds } from './rounds.ts';
import { Trackers } from './tracker-table.ts';
import type { Watcher } from './watcher.ts';
import { Watchers } from './watcher-table.ts';

const END_CODES = [
  'COMPACTED',
  'BAD_CURSOR',
  'FORBIDDEN',
  'UNAVAILABLE',
  'NO_LEADER',
  'OVERLOADED',
  'FEATURE_LEVEL_TOO_LOW',
  'WATCH_DISABLED',
] as const;
export type EndCode = (typeof END_CODES)[number];

export class WatchState {
  /** The feeds fill it. */
  readonly history: History;
  readonly watchers: Watchers;
  readonly trackers: Trackers;
  readonly rounds = new Rounds();
  readonly backfills = new Backfills();
  readonly record: HistoryReader;
  readonly out = new RespWriter();
  /** The interests that have a batch of this turn. Empty between turns. */
  readonly shared: Interest[] = [];
  /** The history's count of gaps when the watchers were last checked. */
  gaps = 0;
  readonly restartsOf: number[] = [];
  /** Why all watchers are being ended, or null. Then the same for the watchers of some groups. */
  ending: EndCode | null = null;
  /** A group was being restored when the stores last stood between entries. */
  isRestoring = false;
  readonly broken = new Map<number, EndCode>();
  /** When progress is due, and the watchers that the last time has not reached yet. */
  progressAt = 0;
  unticked: Iterator<Watcher> | null = null;
  /** The next turn has work at once. */
  hasWork = false;
  /** The number of changes that were read for a single watcher that was behind. */
  ownReads = 0;
  /** Since the start: events sent, and watchers that the node has ended. */
  events = 0;
  readonly ended = Object.fromEntries(END_CODES.map((code) => [code, 0])) as Record<
    EndCode,
    number
  >;

  constructor(history: History, { trackingBytesMax }: NodeConfig, seed: number) {
    this.history = history;
    this.record = new HistoryReader(history);
    this.watchers = new Watchers(history, seed);
    this.trackers = new Trackers(history, trackingBytesMax, seed);
    this.out.isResp3 = true;
  }
}
