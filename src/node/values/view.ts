/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { CommonView } from '../common.ts';
import type { ProposingView } from '../proposals/view.ts';
import type { ReplicationFields } from '../replication/view.ts';
import type { SnapshotStepView } from '../snapshots/view.ts';
import type { ValueWork } from './state.ts';

export interface ValuesFields {
  readonly values: ValueWork;
}

/** What it takes to read values ahead of their requests (prefetch.ts). */
export type PrefetchView = ValuesFields & Pick<ReplicationFields, 'diskRouter'> & CommonView;

export type ValuesView = PrefetchView & SnapshotStepView & ProposingView;
