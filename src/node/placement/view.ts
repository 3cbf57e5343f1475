/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { MembershipView } from '../membership/view.ts';
import type { PlacementState } from './state.ts';

interface Owned {
  readonly placement: PlacementState;
}

export type PlacementView = Owned & MembershipView;
