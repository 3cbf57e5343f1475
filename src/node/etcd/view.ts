/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { SharedFields } from '../common.ts';
import type { LivenessView } from '../directory/view.ts';
import type { BarrierView } from '../feeds/view.ts';
import type { ExecuteView } from '../forwarding/view.ts';
import type { MetricsFields } from '../metrics/view.ts';
import type { ProposalsFields } from '../proposals/view.ts';
import type { ReplicasFields } from '../replicas/view.ts';
import type { Etcd } from './state.ts';
import type { TokenKeys } from './token-keys.ts';

export interface EtcdFields {
  /** Null until the first call of etcd's API. */
  etcd: Etcd | null;
  readonly tokenKeys: TokenKeys;
}

export type EtcdView = EtcdFields &
  Pick<SharedFields, 'cluster'> &
  Pick<MetricsFields, 'leaderContactAt'> &
  Pick<ProposalsFields, 'throttle'> &
  Pick<ReplicasFields, 'compactsEtcd'> &
  BarrierView &
  ExecuteView &
  LivenessView;
