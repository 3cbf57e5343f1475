/**
 * etcd's services (docs/develop/etcd.md, ADR 0066). Their keys are a space of their own in group 0,
 * which every node has. So only writes leave the node.
 *
 *   calls → admission.ts → methods.ts ─┬─ requests.ts ─┬─ writes.ts → the leader → applied here
 *           logins.ts                  │   rights.ts   └─ reads.ts → the barrier → slices
 *           health.ts                  ├─ watch-streams.ts → watchers.ts, progress.ts
 *                                      ├─ keep-alive.ts, locks.ts: they make such requests
 *                                      ├─ operators/: users and roles, HashKV, MoveLeader
 *                                      └─ cluster.ts, snapshots.ts
 *
 * 1. A write is answered once this node shows it. Its client's next watch or stale read starts there.
 * 2. Reads and watchers look at the store between two entries, each with a budget of its own.
 * 3. A call that lasts is a *stream*. It ends when its user changes, the node stops or loses its state,
 *    or it needs a leader and there is none. Clients then resume at another node.
 * 4. The state is created by the first call, or by a setting for compaction. Until then a turn only tests three fields.
 *
 * Leases expire and history is swept in entries (proposals/expiry.ts). This folder's only proposals
 * of its own are those of operators/compactor.ts.
 */

import type { User } from '../../core/access/users.ts';
import type { StoreState } from '../../core/engine/state.ts';
import type { EtcdError } from '../../core/etcd/errors.ts';
import { type EtcdSpace, etcdOf, type RangeRest } from '../../core/features/etcd/public.ts';
import type { Call, CallEvent } from '../../core/protocol/grpc/call.ts';
import type { Group } from '../group.ts';
import type { WaitingCall } from './admission.ts';
import type { Health } from './health.ts';
import type { Logins } from './logins.ts';
import type { Compactor } from './operators/compactor.ts';
import type { LeaderMove } from './operators/leader-moves.ts';
import type { Progress } from './progress.ts';
import type { Reads } from './reads.ts';
import type { Replies } from './replies.ts';
import type { Snapshots } from './snapshots.ts';
import type { EtcdView } from './view.ts';
import type { Watchers } from './watchers.ts';
import type { Writes } from './writes.ts';

export interface Etcd {
  readonly replies: Replies;
  readonly logins: Logins;
  readonly writes: Writes;
  readonly reads: Reads;
  readonly watchers: Watchers;
  readonly progress: Progress;
  /** Calls that cannot be judged yet, oldest first, and the bytes of their messages. */
  readonly waiting: Map<Call, WaitingCall>;
  waitingBytes: number;
  /** The calls of MoveLeader that wait for the new leader. */
  readonly leaderMoves: Set<LeaderMove>;
  /** The bytes of the writes that wait for the check of their leases' keys. */
  checkedBytes: number;
  /** The open streams with the memory of each, and its sum (limits.ts). */
  readonly streams: Map<Stream, number>;
  streamBytes: number;
  readonly health: Health;
  readonly compactor: Compactor;
  readonly snapshots: Snapshots;
  /** When waiting calls and streams are looked at again, and the users' revision at the last time. */
  reviewAt: number;
  usersRevision: number;
  /** Whether work is left, so that the next turn must come at once. */
  hasWork: boolean;
}

/** A node that has had a call. */
export type EtcdNode = EtcdView & { readonly etcd: Etcd };

/** Who makes a request. */
export interface Caller {
  readonly call: Call;
  readonly user: User;
}

/** A call that lasts (rule 3). The stream is its call's `owner`. */
export interface Stream extends Caller {
  /** Takes the events after the first, except for `cancel`. */
  take(event: CallEvent): void;
  /** Frees what the stream holds. The call has ended, or its client has cancelled it. */
  close(isCancelled: boolean): void;
}

export interface Response {
  /** The revision for the response's header. */
  readonly revision: number;
  /** The encoded fields after the header. Their bytes never change. */
  readonly parts: readonly Uint8Array[];
  /** The further keys of a large Range. Only the method Range gets them, and it must release them. */
  readonly rest?: RangeRest | null;
}

export type Outcome = Response | EtcdError;
/** Takes the outcome of a request. It is called once. */
export type Done = (outcome: Outcome) => void;

/** Call these three only once a call has been admitted. */
export const groupOf = ({ routes }: EtcdView): Group => routes[0]!.replica!;
export const storeOf = ({ routes }: EtcdView): StoreState => routes[0]!.replica!.store;
export const spaceOf = ({ routes }: EtcdView): EtcdSpace => etcdOf(routes[0]!.replica!.store)!;
