/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { SharedFields } from '../common.ts';
import type { ProposingView } from '../proposals/view.ts';
import type { SnapshotsView } from '../snapshots/view.ts';
import type { ValueWork } from './state.ts';

export interface ValuesFields {
  readonly values: ValueWork;
}

export type ValuesView = ValuesFields & Pick<SharedFields, 'ports'> & SnapshotsView & ProposingView;
