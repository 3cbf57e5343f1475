/** This folder owns no field of the node's state. ../common.ts explains views. */
import type { LifecycleView } from '../lifecycle/view.ts';

export type AdminView = LifecycleView;
