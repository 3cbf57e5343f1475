/** The parts of the node's state that this folder may touch. */
import type { MembershipView } from '../membership/view.ts';
import type { PlacementState } from './state.ts';

interface Owned {
  readonly placement: PlacementState;
}

export type PlacementView = Owned & MembershipView;
