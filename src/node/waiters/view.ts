/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { CommonView } from '../common.ts';
import type { BarrierView } from '../feeds/view.ts';
import type { ExecuteView } from '../forwarding/view.ts';
import type { OwnEntryView } from '../proposals/view.ts';
import type { RedeliveryFields } from '../redelivery/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { SpreadingFields } from '../spreading/view.ts';
import type { Waiters } from './state.ts';

export interface WaitersFields {
  readonly waiters: Waiters;
  /** While it is false, `waiters` is idle and the turn skips its step. */
  usesWaiters: boolean;
}

/** What it takes to add a waiter (arrival.ts). */
export type ArrivalView = Pick<WaitersFields, 'usesWaiters' | 'waiters'> & CommonView;

export type WaitersView = WaitersFields &
  Pick<RequestsFields, 'storeOut' | 'summary'> &
  Pick<SpreadingFields, 'forwarded'> &
  Pick<RedeliveryFields, 'redelivery'> &
  BarrierView &
  OwnEntryView &
  ExecuteView;
