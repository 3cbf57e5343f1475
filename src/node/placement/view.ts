/** This folder owns no field of the node's state. ../common.ts explains views. */
import type { MembershipView } from '../membership/view.ts';

export type PlacementView = MembershipView;
