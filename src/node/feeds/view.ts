/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { LogIndex, Millis } from '../../base/units.ts';
import type { ForwardRequest } from '../../core/forward/codec.ts';
import type { Placement } from '../../core/placement/record.ts';
import type { Member } from '../../core/types.ts';
import type { Group } from '../group.ts';
import type { ReplicationView } from '../replication/view.ts';
import type { Feeds } from './state.ts';

interface Owned {
  readonly feeds: Feeds;
}

/** Fields that later folders own. */
interface Needed {
  readonly served: {
    stream(
      from: Member,
      group: Group,
      name: Pick<ForwardRequest, 'nonce' | 'term'>,
    ): { readonly lastWrite: LogIndex } | null;
  };
  readonly placement: { readonly record: Placement | null; readonly recordSince: Millis };
}

export type FeedsView = Owned & Needed & ReplicationView;
