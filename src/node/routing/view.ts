/** The parts of the node's state that this folder may touch. */

import type { Millis } from '../../base/units.ts';
import type { DirectoryView } from '../directory/view.ts';
import type { WaitersView } from '../waiters/view.ts';
import type { WatchView } from '../watch/view.ts';
import type { UserWatch } from './users.ts';

interface Owned {
  readonly userWatch: UserWatch;
  nextSweep: Millis;
}

export type RoutingView = Owned & WaitersView & WatchView & DirectoryView;
