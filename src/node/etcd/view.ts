/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { DirectoryView } from '../directory/view.ts';
import type { WatchView } from '../watch/view.ts';
import type { Etcd } from './state.ts';
import type { TokenKeys } from './token-keys.ts';

interface Owned {
  /** Null until the first call of etcd's API. */
  etcd: Etcd | null;
  readonly tokenKeys: TokenKeys;
}

export type EtcdView = Owned & WatchView & DirectoryView;
