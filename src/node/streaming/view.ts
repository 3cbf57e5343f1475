/** What this folder may touch of the node's state. ../common.ts explains views. */

import type { SharedFields } from '../common.ts';
import type { ReplicationFields } from '../replication/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { PrefetchView } from '../values/view.ts';
import type { RemoteRead } from './remote-read.ts';
import type { ServedRead } from './served-read.ts';

export interface StreamingFields {
  readonly streamed: {
    /** The reads of this node's stores by their numbers, and the last number. */
    readonly served: Map<number, ServedRead>;
    lastNumber: number;
    /** The reads of other nodes that this node's clients get. */
    readonly remote: Set<RemoteRead>;
    /** When `served` or `remote` next needs a turn. */
    dueAt: number;
    /** Slices may begin until the stores' budget has spent so much. */
    workLimit: number;
  };
  /** The next turn runs no job, because the stores have ended a long slice or have left a streamed read no work (apply.ts). */
  mustStoresRest: boolean;
}

export type StreamingView = StreamingFields &
  Pick<SharedFields, 'nonce'> &
  Pick<ReplicationFields, 'peers'> &
  Pick<RequestsFields, 'pausedJob' | 'requestTimeout' | 'storeBudget'> &
  PrefetchView;
