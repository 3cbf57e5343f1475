/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ClusterId, Millis } from '../../base/units.ts';
import type { Identity, IdentityOut, IdentityState } from '../../core/identity/state.ts';
import type { ReplicationView } from '../replication/view.ts';
import type { DiskSpace } from './disk-space.ts';
import type { LogCredit } from './log-credit.ts';

interface Owned {
  readonly identity: IdentityState;
  readonly identityOut: IdentityOut;
  /** The identity as it is on disk. */
  storedIdentity: Identity | null;
  /** When reclaim.ts runs its next periodic slice. */
  nextReclaim: Millis;
  readonly space: DiskSpace;
  readonly logCredit: LogCredit;
  /** A cluster id to write to the identity once the log has been flushed. */
  adopting: ClusterId | null;
}

export type StorageView = Owned & ReplicationView;
