/**
 * Raft's outbox. The driver handles its lists in this order:
 *
 * 1. `records` go to the WAL under `ticket`. A `synced` event with that ticket confirms them.
 * 2. `sendNow` may be sent at once: it reports only durable state.
 * 3. `sendAfter` is sent once its ticket is durable, and never if the node crashes first.
 * 4. `applyThrough`: committed, locally durable entries to apply in order. Before each entry, the
 *    driver answers the reads of list 5 that have a lower index.
 * 5. `readsSafe` may run once their index is applied.
 * 6. `readsRefused`, `proposal`: the outcomes of requests.
 * 7. `snapshotsWanted`: members whose next entry was compacted.
 * 8. `setBack`: a member that has lost entries which it had synced and acknowledged.
 */
import type { LogIndex, Term } from '../../base/units.ts';
import type { Member, WalRecord } from '../types.ts';
import type { HeldMessage, Message } from './message.ts';

export interface SafeRead {
  readonly id: number;
  readonly index: LogIndex;
}

export type Refusal =
  | 'not-leader'
  | 'transferring'
  | 'not-formed'
  | 'overloaded'
  | 'no-such-member'
  | 'change-pending'
  | 'not-empty';

export type ProposalOutcome =
  | { readonly kind: 'none' }
  | { readonly kind: 'accepted'; readonly index: LogIndex; readonly term: Term }
  | { readonly kind: 'refused'; readonly reason: Refusal };

const NO_PROPOSAL: ProposalOutcome = { kind: 'none' };

export class RaftOut {
  records: WalRecord[] = [];
  /** The ticket of `records`; meaningless while they are empty. */
  ticket = 0;
  sendNow: Message[] = [];
  sendAfter: HeldMessage[] = [];
  applyThrough = 0 as LogIndex;
  readsSafe: SafeRead[] = [];
  readsRefused: number[] = [];
  /** The outcome of the step's proposal, transfer, reconfiguration or formation. */
  proposal: ProposalOutcome = NO_PROPOSAL;
  snapshotsWanted: Member[] = [];
  setBack: Member | null = null;

  /** The lists keep their arrays, so copy what must outlive the step. */
  clear(): void {
    const { records, sendNow, sendAfter, readsSafe, readsRefused, snapshotsWanted } = this;
    while (records.length > 0) records.pop();
    while (sendNow.length > 0) sendNow.pop();
    while (sendAfter.length > 0) sendAfter.pop();
    while (readsSafe.length > 0) readsSafe.pop();
    while (readsRefused.length > 0) readsRefused.pop();
    while (snapshotsWanted.length > 0) snapshotsWanted.pop();
    this.ticket = 0;
    this.applyThrough = 0 as LogIndex;
    this.proposal = NO_PROPOSAL;
    this.setBack = null;
  }
}
