/** The parts of the node's state that this folder may touch. */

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
  nextReclaim: Millis;
  readonly space: DiskSpace;
}

/** What it needs of folders that it may not import. */
interface Needed {
  readonly throttle: { readonly credit: LogCredit; readonly fillBytes: number };
}

export type StorageView = Owned & Needed & ReplicationView;
