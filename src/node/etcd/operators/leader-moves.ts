/** MoveLeader: the leader of group 0 transfers its leadership, and answers once the target leads. */

import { ETCD_ERROR, type EtcdError, etcd, GRPC } from '../../../core/etcd/errors.ts';
import { etcdOf } from '../../../core/features/etcd/public.ts';
import type { Call } from '../../../core/protocol/grpc/call.ts';
import { decodeMessage } from '../../../core/protocol/grpc/objects.ts';
import { currentConfiguration } from '../../../core/raft/state.ts';
import type { Member } from '../../../core/types.ts';
import { wake } from '../../common.ts';
import { isUp } from '../../directory/topology.ts';
import { isLeading } from '../../group.ts';
import { transferLeadership, transferTarget } from '../../leadership/transfer.ts';
import { deny } from '../logins.ts';
import { answer } from '../replies.ts';
import { isRoot } from '../rights.ts';
import { type Caller, type EtcdNode, groupOf, storeOf } from '../state.ts';

const NOT_LEADER = etcd(GRPC.FAILED_PRECONDITION, 'not leader');
const BAD_TARGET = etcd(GRPC.FAILED_PRECONDITION, 'bad leader transferee');
const MOVES_MAX = 16;

export interface LeaderMove {
  readonly call: Call;
  readonly target: Member;
  readonly since: number;
}

function targetOf(node: EtcdNode, message: Uint8Array): Member | EtcdError {
  const request = decodeMessage('MoveLeaderRequest', message);
  const group = groupOf(node);
  if (request === null) return ETCD_ERROR.MALFORMED;
  if (!isLeading(group)) return NOT_LEADER;
  if (node.etcd.leaderMoves.size >= MOVES_MAX) return ETCD_ERROR.TOO_MANY_REQUESTS;
  const { voters } = currentConfiguration(group.raft);
  const target = voters.find(({ id }) => BigInt(id) === request.targetId);
  // A transfer to a node that is down would only hold up the writes.
  if (target === undefined || !isUp(node, target.id)) return BAD_TARGET;
  return (node.roster.wishFor(target) ?? 'voter') === 'voter' ? target : BAD_TARGET;
}

export function moveLeader(node: EtcdNode, caller: Caller, message: Uint8Array): void {
  const { call, user } = caller;
  const target = isRoot(user) ? targetOf(node, message) : deny(node, caller);
  if ('code' in target) {
    answer(node, call, target);
    return;
  }
  const group = groupOf(node);
  node.etcd.leaderMoves.add({ call, target, since: node.now });
  // As in etcd, a running transfer to another member gives way to this one.
  if (target.id === node.config.id || target.id === transferTarget(group)?.id) return;
  const { accessControl } = node.connections.logins;
  accessControl.report(call.login, 'change-requested', `MoveLeader ${target.id}`, user.name);
  wake(node, group);
  transferLeadership(node, group, target);
}

export function answerLeaderMoves(node: EtcdNode): void {
  const { leaderMoves } = node.etcd;
  for (const move of leaderMoves) {
    const { call, target, since } = move;
    const isDone = node.routes[0]?.replica?.raft.leader === target.id;
    if (!isDone && node.now - since < node.config.requestTimeoutMs) continue;
    leaderMoves.delete(move);
    if (isDone) answer(node, call, { revision: etcdOf(storeOf(node))?.revision ?? 0, parts: [] });
    else answer(node, call, ETCD_ERROR.TIMEOUT);
  }
}
