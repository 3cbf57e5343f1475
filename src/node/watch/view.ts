/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { PubsubView } from '../pubsub/view.ts';
import type { WatchState } from './state.ts';

interface Owned {
  readonly watch: WatchState;
  /** While it is false, `watch` is idle and the turn skips its step. */
  usesWatch: boolean;
}

export type WatchView = Owned & PubsubView;
