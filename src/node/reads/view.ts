/** This folder owns no field of the node's state. ../common.ts explains views. */
import type { FeedsView } from '../feeds/view.ts';

export type ReadsView = FeedsView;
