/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { SharedFields } from '../common.ts';
import type { ReadIndexView } from '../feeds/view.ts';
import type { ProposalsFields, ProposingView } from '../proposals/view.ts';
import type { RequestsFields, StoreJobView } from '../requests/view.ts';
import type { SpreadingFields } from '../spreading/view.ts';

export interface ForwardingFields {
  /** The number of forwarding streams opened so far. */
  streams: number;
}

/** What it takes to run a request at its group's leader, wherever that is (to-leader.ts). */
export type ExecuteView = Pick<ForwardingFields, 'streams'> &
  Pick<SharedFields, 'nonce'> &
  ProposingView;

/** What it takes to end a stream to a leader, and to run its open requests again (follower.ts). */
export type StreamEndView = Pick<SharedFields, 'previousTurnAt'> &
  Pick<RequestsFields, 'scriptCosts'> &
  Pick<SpreadingFields, 'forwarded'> &
  Pick<ProposalsFields, 'throttle'> &
  StoreJobView &
  ReadIndexView &
  ExecuteView;

export type ForwardingView = ForwardingFields & StreamEndView;
