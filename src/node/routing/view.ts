/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { Millis } from '../../base/units.ts';
import type { DirectoryView } from '../directory/view.ts';
import type { WaitersView } from '../waiters/view.ts';
import type { WatchView } from '../watch/view.ts';
import type { PostponedReads } from './postponed-reads.ts';
import type { UserWatch } from './users.ts';

interface Owned {
  readonly userWatch: UserWatch;
  readonly postponedReads: PostponedReads;
  /** When timeouts.ts next looks for requests that have timed out. */
  nextSweep: Millis;
}

export type RoutingView = Owned & WaitersView & WatchView & DirectoryView;
