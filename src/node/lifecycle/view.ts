/** This folder owns no field of the node's state. ../common.ts explains views. */
import type { PlacementView } from '../placement/view.ts';
import type { RoutingView } from '../routing/view.ts';

export type LifecycleView = PlacementView & RoutingView;
