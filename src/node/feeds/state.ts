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
import type { Member } from '../../core/types.ts';
import type { NodeConfig } from '../config.ts';
import type { Route } from '../route.ts';
import { Listeners } from './listeners.ts';
import { contentBytes, KINDS, type Report } from './report.ts';
import type { HistoryView } from './view.ts';

/** The memory of a report without its content. */
const REPORT_BYTES = 256;

/** The subscribers of this node. */
export interface MessageReaders {
  readonly isListening: boolean;
  /** Messages are added to it while they listen. It is empty between turns. */
  readonly published: Published[];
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

/** What a leader has said about a round of the barrier. */
export interface Answer {
  readonly round: number;
  /** It covers all that the group had committed when the round began. 0: the leader refuses. */
  readonly index: number;
  /** The stamp that an entry would have got when the question arrived. */
  readonly stamp: number;
  /** The leader's history has the group's changes after this revision. 0: it has not said. */
  readonly floor: number;
}

/** One series of questions to a group's leader (barrier.ts). */
export class Asker {
  /** The forwarding stream whose follower reads it serves. Null: it serves the group's feed. */
  readonly streamNonce: number | null;
  /** The round of the last question, when it was sent, and to the leader of which term. */
  asked = 0;
  askedAt = 0;
  term = 0;
  /** The newest answer with an index, and the newest round that was refused. Neither exceeds `asked`. */
  answer: Answer = { round: 0, index: 0, stamp: 0, floor: 0 };
  refused = 0;

  constructor(streamNonce: number | null) {
    this.streamNonce = streamNonce;
  }

  take(answer: Answer): void {
    if (answer.round > this.asked) return;
    if (answer.index === 0) this.refused = Math.max(this.refused, answer.round);
    else if (answer.round > this.answer.round) this.answer = answer;
  }
}

/** Until when each kind of report is wanted. */
export class Wants {
  readonly #until = KINDS.map(() => 0);

  add(kinds: number, until: number): void {
    for (const [at, kind] of KINDS.entries()) if ((kinds & kind) !== 0) this.#until[at] = until;
  }

  at(now: number): number {
    return (now < this.#until[0]! ? KINDS[0] : 0) | (now < this.#until[1]! ? KINDS[1] : 0);
  }
}

/** How far this node's subscribers, watchers and waiters have followed a group. */
export class Feed {
  readonly wants = new Wants();
  /** They have had the entries through `index`, and since the last break all of `kinds`. */
  index = 0;
  kinds = 0;
  /** Reports come from the leader. Otherwise they come from the replica, if there is one. */
  isRemote = false;
  /** A subscription has started without this group, and must not get its older messages. */
  isLeftOut = false;
  /** The open PULL, only while `isRemote`. Null: the next is due. */
  pull: OpenPull | null = null;
  /** The answer to the feed's pull. It waits here until the stores are between two entries. */
  answer: Uint8Array | null = null;
  /** The start of a large report, and the process, the kinds and the index that it is for. */
  pieces: Uint8Array[] = [];
  piecesOf = '';
  /** When the feed last advanced or was current, and as of when it was current. */
  heardAt = 0;
  currentAt: number | null = null;
  /** The kinds that the other nodes were last asked to record. */
  toldKinds = 0;
  readonly asker = new Asker(null);
}

interface OpenPull {
  readonly id: number;
  readonly kinds: number;
  readonly afterIndex: number;
  readonly to: Member;
  readonly at: number;
}

export interface Pull {
  readonly from: Member;
  readonly nonce: number;
  readonly id: number;
  readonly kinds: number;
  readonly afterIndex: number;
  /** So many bytes of the next report have arrived. */
  readonly offset: number;
  /** When the pull is answered even without news. */
  readonly dueAt: number;
  /** The applied index up to which it has no news. */
  checkedIndex: number;
}

/** The latest reports of a replica, while another node wants them. */
export class Journal {
  readonly wants = new Wants();
  /** The waiting PULL of each node. */
  readonly pulls = new Map<number, Pull>();
  /** The last index that a barrier was given. Its node may need a report to get there. */
  awaitedIndex = 0;
  bytes = 0;
  /** One for each entry, oldest first, from `#first` on. The last is of the applied index. */
  #reports: { readonly report: Report; readonly at: number }[] = [];
  #first = 0;

  add(report: Report, now: number, keepsMs: number): void {
    if (this.#reports.at(-1)?.report.index !== report.previous) this.clear();
    this.#reports.push({ report, at: now });
    this.bytes += REPORT_BYTES + contentBytes(report);
    while (this.#reports[this.#first]!.at < now - keepsMs) this.dropOldest();
  }

  /** The report of the entry at `index`, or null if the journal has none. */
  find(index: number): Report | null {
    const oldest = this.#reports[this.#first]?.report.index ?? Number.POSITIVE_INFINITY;
    return index < oldest ? null : (this.#reports[this.#first + index - oldest]?.report ?? null);
  }

  dropOldest(): void {
    this.bytes -= REPORT_BYTES + contentBytes(this.#reports[this.#first]!.report);
    this.#reports[this.#first++] = null!;
    if (2 * this.#first < this.#reports.length) return;
    this.#reports = this.#reports.slice(this.#first);
    this.#first = 0;
  }

  clear(): void {
    if (this.bytes === 0) return;
    this.#reports = [];
    this.#first = 0;
    this.bytes = 0;
  }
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
    this.recorder = new History(2 * Math.max(historyBytesMax, messageBytesMax));
    this.subscribers = subscribers;
    this.waiters = waiters;
  }
}
