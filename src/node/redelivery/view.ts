/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ExecuteView } from '../forwarding/view.ts';
import type { OwnEntryView } from '../proposals/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { Redelivery } from './state.ts';

export interface RedeliveryFields {
  readonly redelivery: Redelivery;
}

export type RedeliveryView = RedeliveryFields &
  Pick<RequestsFields, 'pausedJob'> &
  OwnEntryView &
  ExecuteView;
