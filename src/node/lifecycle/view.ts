/** The parts of the node's state that this folder may touch. */
import type { PlacementView } from '../placement/view.ts';
import type { RoutingView } from '../routing/view.ts';

export type LifecycleView = PlacementView & RoutingView;
