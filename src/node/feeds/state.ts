/** A node's state for feeds. step.ts is the place to begin reading. */
import { History } from '../../core/store/history.ts';
import type { Member } from '../../core/types.ts';
import { contentBytes, KINDS, type Report } from './report.ts';

/** The memory of a report without its content. */
const REPORT_BYTES = 256;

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
  /** The open PULL. Null: the next is due. */
  pull: OpenPull | null = null;
  /** Its answer, until the stores are between two entries. */
  answer: Uint8Array | null = null;
  /** The start of a large report, and the process, the kinds and the index that it is for. */
  pieces: Uint8Array[] = [];
  piecesOf = '';
  /** When the feed last advanced or was current, and as of when it was current. */
  heardAt = 0;
  currentAt: number | null = null;
  /** The kinds that the other nodes were last asked to record. */
  toldKinds = 0;
  /** The newest round that waits for a read index, the last one asked for, and when. */
  wantedRound = 0;
  askedRound = 0;
  askedAt = 0;
  /** The newest answer. The leader's history has the group's changes after `floor`. */
  synced = { round: 0, index: 0, floor: 0 };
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
  /** It is answered then, even without news. */
  readonly dueAt: number;
  /** The applied index up to which it has no news. */
  checkedIndex: number;
}

/** The latest reports of a replica, while another node wants them. */
export class Journal {
  readonly wants = new Wants();
  /** The waiting PULL of each node. */
  readonly pulls = new Map<number, Pull>();
  /** The index of the last SYNCED. */
  syncedIndex = 0;
  bytes = 0;
  /** One for each entry, oldest first, from `#first` on. */
  #reports: { readonly report: Report; readonly at: number }[] = [];
  #first = 0;

  add(report: Report, now: number, keepsMs: number): void {
    if (this.#reports.at(-1)?.report.index !== report.previous) this.clear();
    this.#reports.push({ report, at: now });
    this.bytes += REPORT_BYTES + contentBytes(report);
    while (this.#reports[this.#first]!.at < now - keepsMs) this.dropOldest();
  }

  /** Null: it has none for that entry. */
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
  /** It takes the changes of an entry that is recorded. */
  readonly recorder = new History(Number.POSITIVE_INFINITY);
  /** Some feed or journal may have work until then. */
  busyUntil = 0;
  /** The next turn has work at once. */
  hasWork = false;
  nextId = 1;
  /** When the other nodes were last asked to record. */
  toldAt = 0;
  /** The group whose reports are taken first in the next turn. */
  first = 0;
}
