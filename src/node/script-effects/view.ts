/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { FeedsView } from '../feeds/view.ts';
import type { RepairView } from '../repair/view.ts';
import type { ScriptEffects } from './state.ts';

interface Owned {
  readonly effects: ScriptEffects;
}

export type EffectsView = Owned & RepairView & FeedsView;
