/** The parts of the node's state that this folder may touch. */
import type { FeedsView } from '../feeds/view.ts';

export type ReadsView = FeedsView;
