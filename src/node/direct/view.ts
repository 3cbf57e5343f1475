/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { SharedFields } from '../common.ts';
import type { ReadIndexView } from '../feeds/view.ts';
import type { StoreJobView } from '../requests/view.ts';
import type { DirectReads } from './state.ts';

export interface DirectFields {
  readonly direct: DirectReads;
}

export type DirectView = DirectFields &
  Pick<SharedFields, 'cluster'> &
  StoreJobView &
  ReadIndexView;
