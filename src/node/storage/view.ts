/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ClusterId, Millis } from '../../base/units.ts';
import type { Identity, IdentityOut, IdentityState } from '../../core/identity/state.ts';
import type { CommonView, PhaseView, SharedFields } from '../common.ts';
import type { ReplicationFields, WalStepView } from '../replication/view.ts';
import type { StoreJobView } from '../requests/view.ts';
import type { DiskSpace } from './disk-space.ts';
import type { LogCredit } from './log-credit.ts';

export interface StorageFields {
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

/** What it takes to judge the room in the log and on the disk. */
export type LogSpaceView = Pick<StorageFields, 'logCredit' | 'space'> &
  Pick<ReplicationFields, 'records' | 'reservedBytes' | 'wal'> &
  CommonView;

/** What it takes to change the data directory's identity (identity.ts). */
export type IdentityView = Pick<StorageFields, 'identity' | 'identityOut' | 'storedIdentity'> &
  Pick<ReplicationFields, 'diskRouter'> &
  PhaseView;

export type StorageView = StorageFields &
  Pick<SharedFields, 'ports' | 'previousTurnAt'> &
  Pick<ReplicationFields, 'levels'> &
  StoreJobView &
  WalStepView &
  LogSpaceView &
  IdentityView;
