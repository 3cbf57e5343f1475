/** The orders, requests, events and outcomes of the switch-over machine (step.ts). */
import type { Millis } from '../../base/units.ts';
import type { HistoryAnswer } from './history.ts';
import type { Mark, Tip } from './marks.ts';
import type { GroupStatus, Statuses } from './status.ts';

/** Data flows from the source to the target. In going back, the old site is the target. */
export type Side = 'source' | 'target';

/** What one run of the machine does. `cluster` is the id of the cluster whose log the tool reads. */
export type Order =
  | { readonly kind: 'begin'; readonly importer: string; readonly hasBegun: boolean }
  | { readonly kind: 'catch-up' }
  | { readonly kind: 'cut-over'; readonly cluster: string }
  | { readonly kind: 'cut-over-unsealed'; readonly isForced: boolean }
  | { readonly kind: 'open'; readonly seen: Statuses }
  | { readonly kind: 'reopen'; readonly cluster: string }
  | { readonly kind: 'reopen-forced' }
  | { readonly kind: 'promote'; readonly isForced: boolean }
  | { readonly kind: 'go-back' };

export interface SwitchConfig {
  readonly order: Order;
  /** The number of groups on each side. It is 0 for a side that the order sends no command to. */
  readonly groups: Readonly<Record<Side, number>>;
  /** Letters and digits that no other run has. The names of attempts are made from them. */
  readonly nonce: string;
  /** The limit of each wait. */
  readonly timeoutMs: number;
}

/** What answers at the source's addresses. */
export type Sighting =
  | { readonly kind: 'nothing' }
  | { readonly kind: 'denial'; readonly detail: string }
  /** A client port answers, but no HTTP port tells more. */
  | { readonly kind: 'client-port' }
  /** Nothing serves there, but the target's importer still reaches its source. */
  | { readonly kind: 'importer' }
  | {
      readonly kind: 'cluster';
      readonly cluster: string;
      /** Says for each group whether it has a leader with a quorum. */
      readonly serves: readonly boolean[];
      /** Why a switch-over would be refused, although all groups serve. */
      readonly obstacle?: 'source-diverged' | 'source-incomplete' | undefined;
    };

export type Request =
  | { readonly kind: 'status'; readonly side: Side; readonly group: number }
  | {
      readonly kind: 'change';
      readonly side: Side;
      /** A FOLLOW command. Its third word is the group. */
      readonly words: readonly string[];
      /** Whether the driver may send the command again if it cannot tell that it has run. */
      readonly isRepeatable: boolean;
    }
  | { readonly kind: 'tips' }
  /** Asks a source cluster about the entry that this mark names. */
  | { readonly kind: 'history'; readonly mark: Mark }
  | { readonly kind: 'look' }
  /** The tool's own checks of the target, before anything is decided. */
  | { readonly kind: 'check' }
  /** Removes the target's leases and their keys, under the attempt of `statuses`. */
  | { readonly kind: 'end-leases'; readonly statuses: Statuses; readonly floor: number }
  /** Saves the writes that only the target has. */
  | { readonly kind: 'save' };

/** The answer to each kind of request. */
export interface Answers {
  readonly status: GroupStatus;
  /**
   * Whether the group has confirmed the change. It is false if the group has another attempt or
   * another number of claims, or if the change is not repeatable and the cluster no longer knows
   * whether it has run.
   */
  readonly change: boolean;
  /** The tips cover every write that was acknowledged before the request. */
  readonly tips: readonly Tip[];
  readonly history: HistoryAnswer;
  readonly look: Sighting;
  readonly check: null;
  readonly 'end-leases': null;
  readonly save: null;
}

export type Answer = Answers[Request['kind']];

/** Every request gets one result. `request` is its place in the outbox. */
export type Result =
  | { readonly kind: 'answer'; readonly request: number; readonly answer: Answer }
  /** A failed request may have run, and may still run later. The machine does not read `cause`. */
  | { readonly kind: 'failure'; readonly request: number; readonly cause: unknown };

export type SwitchEvent = Result | { readonly kind: 'tick' };

export type Reason =
  | 'follows-nothing'
  | 'follows-other'
  | 'follows-cluster'
  | 'holds-keys'
  | 'holds-keys-of-api'
  | 'other-move'
  | 'took-over'
  | 'no-whole-copy'
  | 'not-copied'
  | 'half-open'
  | 'target-open'
  | 'target-sealed'
  | 'promoting'
  | 'promoted'
  | 'replaced'
  | 'contended'
  | 'same-cluster'
  | 'source-mixed'
  | 'source-diverged'
  | 'source-incomplete'
  | 'source-follows'
  | 'source-closed'
  | 'source-writes'
  | 'source-wrote'
  | 'source-went-on'
  | 'source-serves'
  | 'source-serves-partly'
  | 'source-unclear'
  | 'source-feeds'
  | 'source-elects'
  | 'not-sealed'
  | 'both-open'
  | 'reopened'
  | 'sealed-for-other'
  | 'claimed';

/** Why the machine does not go on. src/transfer/switch-over/messages.ts explains each reason. */
export type Refusal =
  | { readonly reason: Reason }
  /** The distance is null if the target has no whole copy. */
  | { readonly reason: 'behind'; readonly distance: number | null }
  | { readonly reason: 'source-denies'; readonly detail: string };

export type Notice =
  | { readonly kind: 'waiting'; readonly because: Refusal }
  | {
      readonly kind: 'sealed' | 'unsealed' | 'was-open' | 'maybe-sealed';
      readonly side: Side;
    };

export type Outcome =
  /** `statuses` are those on which the last step was based. */
  | { readonly kind: 'done'; readonly statuses: Statuses }
  | { readonly kind: 'refused'; readonly refusal: Refusal }
  | { readonly kind: 'failed'; readonly cause: unknown };

export interface SwitchOut {
  /** The requests may run in any order. The machine sends no others until each has its result. */
  readonly requests: Request[];
  readonly notices: Notice[];
  /** The outcome of the run, which is null until the last step. */
  outcome: Outcome | null;
}

export const newSwitchOut = (): SwitchOut => ({ requests: [], notices: [], outcome: null });

/** What a procedure hands to step.ts: a round of requests, a pause in milliseconds, or a notice. */
export type Effect =
  | { readonly requests: readonly Request[] }
  | { readonly pauseMs: number }
  | { readonly notice: Notice };

/** A part of the protocol. After a round, it is resumed with the results in the requests' order. */
export type Procedure<Value> = Generator<Effect, Value, readonly Result[]>;

export interface SwitchState {
  readonly config: SwitchConfig;
  /** The running procedure, which is null before the first tick. */
  procedure: Procedure<Statuses> | null;
  now: Millis;
  wakeAt: Millis;
  /** The results of the round that is under way. Null stands for one that has not come. */
  results: (Result | null)[];
  /** The number of attempts that this run has named. */
  attempts: number;
  isOver: boolean;
}
