import type { CacheView } from '../cache/view.ts';
import type { ReadsView } from '../reads/view.ts';
import type { Throttle } from './throttle.ts';

interface Owned {
  readonly throttle: Throttle;
}

export type ProposalsView = Owned & CacheView & ReadsView;
