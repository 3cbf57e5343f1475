/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { Millis } from '../../base/units.ts';
import type { Member } from '../../core/types.ts';
import type { CacheView } from '../cache/view.ts';
import type { Group } from '../group.ts';
import type { ReadsView } from '../reads/view.ts';
import type { Throttle } from './throttle.ts';

interface Owned {
  readonly throttle: Throttle;
}

/** Fields that later folders own. */
interface Needed {
  readonly served: {
    pauseAskedAt: Millis | null;
    streams(): Iterable<{
      readonly from: Member;
      readonly group: Group;
      readonly term: number;
      readonly requestBytes: number;
    }>;
  };
}

export type ProposalsView = Owned & Needed & CacheView & ReadsView;
