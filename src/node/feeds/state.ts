/**
 * Feeds: what the entries of a group did, and how far this node has followed that (ADR 0040, 0041).
 *
 * Subscribers, watchers and waiters live on their client's node. They need two things of a group,
 * whether or not the node holds its replica.
 *
 * The first is a *report* of each entry, once and in order: its messages and its changes. A replica
 * reports as it applies. A node without one pulls the reports from the leader's *journal*. Changes
 * go into the node's *history*. A report that does not follow the last one is a *break*: all who rely
 * on that group are told, and nobody goes on as if nothing were missing.
 *
 *   the replica → entries.ts ──────────────────────────→ subscribers, history, waiters
 *                     ↓ journal → source.ts ⇢ pull.ts → deliver.ts ↗
 *
 * The second is a place to start: the *barrier*. The node asks the leader for the commit index, the
 * leader confirms that it still leads, and the node waits for the reports through that index. It
 * then has all that was acknowledged to anybody before it asked. Follower reads wait in the same way.
 *
 *   barrier.ts ⇄ read-indexes.ts      listeners.ts: the leader tells later commits at once
 *
 * This folder imports none of its users. They call barrier.ts and progress.ts and read the history,
 * and it calls the two interfaces below.
 */

import { History } from '../../core/engine/history.ts';
import type { Published } from '../../core/engine/messages.ts';
import type { StoreState } from '../../core/engine/state.ts';
import type { NodeConfig } from '../config.ts';
import type { Report } from '../group-state/feed.ts';
import type { Route } from '../route.ts';
import type { MessageRoom } from './entry-messages.ts';
import { Listeners } from './listeners.ts';
import type { HistoryView } from './view.ts';

/** The subscribers of this node. */
export interface MessageReaders {
  readonly isListening: boolean;
  /** Messages are added to it while they listen. It is empty between turns. */
  readonly published: Published[];
  readonly room: MessageRoom;
  /** The topics that keyspace notifications can reach. Without one, the stores make none. */
  readonly keyspace: { readonly size: number };
  /** Closes all subscribers, because they may have missed a message. */
  closeAll(reason: 'gap' | 'no-leader' | 'lagging'): void;
}

/** The waiters of this node. */
export interface ChangeReaders {
  /** The replica has applied the entry. Its results start at row `first` of the store's writes. */
  noteApplied(node: HistoryView, route: Route, entry: Uint8Array, first: number): void;
  /** Another node has reported the entry, with its changes. */
  takeReport(node: HistoryView, route: Route, report: Report): void;
  /** Some entries of the group will never be reported. */
  noteGap(route: Route): void;
}

/** What the feeds of all groups share. */
export class Feeds {
  readonly subscribers: MessageReaders;
  readonly waiters: ChangeReaders;
  /** The latest changes of all followed groups. Watchers and tracked caches read it. */
  readonly history: History;
  readonly listeners = new Listeners();
  /** The newest round of the barrier. */
  round = 0;
  /** The classes of keyspace notifications, and the catalog that they were read from. */
  notifications = 0;
  catalog: { readonly store: StoreState; readonly changes: number } | null = null;
  /** Collects the changes of an entry while that entry is recorded. */
  readonly recorder: History;
  /** Some feed or journal may have work until then. */
  busyUntil = 0;
  /** The next turn has work at once. */
  hasWork = false;
  nextId = 1;
  /** When the other nodes were last asked to record. */
  toldAt = 0;
  /** The group whose reports are taken first in the next turn. */
  first = 0;

  constructor(
    { historyBytesMax, messageBytesMax }: NodeConfig,
    subscribers: MessageReaders,
    waiters: ChangeReaders,
  ) {
    this.history = new History(historyBytesMax);
    this.recorder = new History(2 * Math.max(historyBytesMax, messageBytesMax), true);
    this.subscribers = subscribers;
    this.waiters = waiters;
  }
}
