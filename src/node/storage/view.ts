/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { Millis } from '../../base/units.ts';
import type { Identity, IdentityOut, IdentityState } from '../../core/identity/state.ts';
import type { ReplicationView } from '../replication/view.ts';
import type { DiskRouter } from './disk-router.ts';
import type { DiskSpace } from './disk-space.ts';
import type { LogCredit } from './log-credit.ts';

interface Owned {
  readonly diskRouter: DiskRouter;
  readonly identity: IdentityState;
  readonly identityOut: IdentityOut;
  /** The identity as it is on disk. */
  storedIdentity: Identity | null;
  /** When reclaim.ts runs its next periodic slice. */
  nextReclaim: Millis;
  readonly space: DiskSpace;
}

/** Fields that later folders own. */
interface Needed {
  readonly throttle: { readonly credit: LogCredit; readonly fillBytes: number };
}

export type StorageView = Owned & Needed & ReplicationView;
