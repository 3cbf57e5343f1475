/** Starts an admitted call by its method. */
import { KIND } from '../../core/etcd/requests.ts';
import type { MethodName } from '../../core/protocol/grpc/methods.ts';
import { alarm, authStatus, memberList, responseOf, status } from './cluster.ts';
import { KeepAlive } from './keep-alive.ts';
import { answerRange } from './large-ranges.ts';
import { RECIPES } from './locks.ts';
import { AUTH_STARTS } from './operators/auth.ts';
import { hashKeys } from './operators/hash.ts';
import { moveLeader } from './operators/leader-moves.ts';
import { type Recipe, Run } from './recipes.ts';
import { answer, openStream } from './replies.ts';
import { streamRange, submit } from './requests.ts';
import type { Caller, EtcdNode } from './state.ts';
import { WatchStream } from './watch-streams.ts';

/** `message` is valid until the turn ends. It is empty for a stream of requests. */
type Start = (node: EtcdNode, caller: Caller, message: Uint8Array) => void;

const request =
  (kind: number): Start =>
  (node, caller, message) =>
    submit(node, caller, { kind, message }, (outcome) => answer(node, caller.call, outcome));

const recipe =
  (steps: Recipe): Start =>
  (node, caller, message) =>
    new Run(node, caller, steps, message).start();

/** Authenticate and the health checks need no user, so admission.ts starts them. */
type WithUser = Exclude<MethodName, 'Authenticate' | `Health${string}`>;

export const STARTS: Readonly<Record<WithUser, Start>> = {
  Range: (node, caller, message) =>
    submit(node, caller, { kind: KIND.RANGE, message }, (outcome) =>
      answerRange(node, caller, outcome),
    ),
  RangeStream: streamRange,
  Put: request(KIND.PUT),
  DeleteRange: request(KIND.DELETE_RANGE),
  Txn: request(KIND.TXN),
  Compact: request(KIND.COMPACT),
  Watch: (node, caller) => openStream(node, new WatchStream(node, caller)),
  LeaseGrant: request(KIND.LEASE_GRANT),
  LeaseRevoke: request(KIND.LEASE_REVOKE),
  LeaseKeepAlive: (node, caller) => openStream(node, new KeepAlive(node, caller)),
  LeaseTimeToLive: request(KIND.LEASE_TIME_TO_LIVE),
  LeaseLeases: request(KIND.LEASES),
  MemberList: (node, { call }) => answer(node, call, memberList(node, call)),
  Alarm: (node, { call }, message) => answer(node, call, alarm(node, message)),
  HashKV: hashKeys,
  MoveLeader: moveLeader,
  Snapshot: (node, caller) => node.etcd.snapshots.start(node, caller),
  Status: (node, { call }) => answer(node, call, status(node)),
  // Defragment has nothing to do, because memory is compacted all the time.
  Defragment: (node, { call }) => answer(node, call, responseOf(node)),
  AuthStatus: (node, { call }) =>
    node.etcd.reads.tryCatchUp(node, call, (error) =>
      answer(node, call, error ?? authStatus(node)),
    ),
  ...AUTH_STARTS,
  Lock: recipe(RECIPES.Lock),
  Unlock: recipe(RECIPES.Unlock),
  Campaign: recipe(RECIPES.Campaign),
  Proclaim: recipe(RECIPES.Proclaim),
  Leader: recipe(RECIPES.Leader),
  Observe: recipe(RECIPES.Observe),
  Resign: recipe(RECIPES.Resign),
};
