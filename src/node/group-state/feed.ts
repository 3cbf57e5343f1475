/** A group's feed, its journal and the questions of its barrier. feeds/state.ts explains them. */
import type { LogIndex } from '../../base/units.ts';
import type { Member } from '../../core/types.ts';

/** MESSAGES has the keyspace notifications too, and CHANGES the results of labelled writes. */
export const KIND = { MESSAGES: 1, CHANGES: 2 } as const;
export const KINDS = [KIND.MESSAGES, KIND.CHANGES] as const;

/** What the entries after `previous` and through `index` did. Only the last of them has content of these `kinds`. */
export interface Report {
  readonly previous: number;
  readonly index: number;
  /** The store's revision at `previous` and at `index`. */
  readonly previousRevision: number;
  readonly revision: number;
  readonly kinds: number;
  readonly messages: Uint8Array;
  /** Records of the history. */
  readonly changes: Uint8Array;
  readonly results: Uint8Array;
}

export const contentBytes = ({ messages, changes, results }: Report): number =>
  messages.length + changes.length + results.length;

/** The memory of a report without its content. */
const REPORT_BYTES = 256;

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

/** One series of questions to a group's leader (feeds/barrier.ts). */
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

/** The time until which some reader wants each kind of report. */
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
  /** The readers have had the reports through `index`, with all content of `kinds` since the last gap. */
  index = 0;
  kinds = 0;
  /** Reports come from the leader. Otherwise they come from the replica, if there is one. */
  isRemote = false;
  /** A subscription has started without this group, and must not get its older messages. */
  isLeftOut = false;
  /** The unanswered request for the leader's reports, while `isRemote`. Null: the next one is due. */
  pull: OpenPull | null = null;
  /** The answer to the feed's pull. It waits here until the stores are between two entries. */
  answer: Uint8Array | null = null;
  /** The pieces of a large report that have arrived, and a name made of its sender's process, its kinds and its index. */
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
  /** The sender already has this many bytes of the next report. */
  readonly offset: number;
  /** When the pull is answered even without news. */
  readonly dueAt: number;
  /** The entries up to this index have nothing to report for this pull. */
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
  /** The reports from `#first` on, one for each entry and oldest first. The last is that of the applied index. */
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

export interface IndexQuestion {
  readonly from: Member;
  readonly nonce: number;
  readonly term: number;
  readonly round: number;
  /** The commit index of the sender's replica. 0: it has none. */
  readonly known: number;
  /** The follower reads that wait, and the sender's forwarding stream if there are any. */
  readonly reads: number;
  stream: { readonly lastWrite: LogIndex } | null;
  /** Takes the answer if this node has asked itself. It is null for a peer's question. */
  readonly asker: Asker | null;
}

/** The questions of one turn, which wait for Raft's read round `id`. */
export interface IndexRound {
  readonly id: number;
  readonly stamp: number;
  readonly questions: readonly IndexQuestion[];
}
