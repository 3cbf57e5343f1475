/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { CommonView, SharedFields } from '../common.ts';
import type { HistoryView } from '../feeds/view.ts';
import type { HostsView, MembershipFields } from '../membership/view.ts';
import type { StatusView } from '../metrics/view.ts';
import type { ProposingView } from '../proposals/view.ts';
import type { PubsubFields } from '../pubsub/view.ts';
import type { DirectoryState } from './state.ts';

export interface DirectoryFields {
  readonly directory: DirectoryState;
}

/** What it takes to tell whether another node is up (topology.ts). */
export type LivenessView = Pick<MembershipFields, 'memberWatch' | 'swim'> & CommonView;

/** For reading the settings, wherever they are stored. */
export type StoresView = Pick<SharedFields, 'placement'> & HistoryView;

export type DirectoryView = DirectoryFields &
  Pick<SharedFields, 'cluster' | 'nonce'> &
  Pick<PubsubFields, 'pubsub'> &
  StatusView &
  HistoryView &
  ProposingView &
  HostsView &
  LivenessView;
