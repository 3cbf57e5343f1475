/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { MembershipView } from '../membership/view.ts';
import type { PubsubView } from '../pubsub/view.ts';
import type { DirectoryState } from './state.ts';

interface Owned {
  readonly directory: DirectoryState;
}

export type DirectoryView = Owned & PubsubView & MembershipView;
