/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { RedeliveryView } from '../redelivery/view.ts';
import type { Waiters } from './state.ts';

interface Owned {
  readonly waiters: Waiters;
  /** While it is false, `waiters` is idle and the turn skips its step. */
  usesWaiters: boolean;
}

export type WaitersView = Owned & RedeliveryView;
