/** What etcd's clients ask about the cluster: Status, MemberList, Alarm and AuthStatus. */

import { ETCD_ERROR } from '../../core/etcd/errors.ts';
import { etcdShareOf } from '../../core/features/etcd/public.ts';
import { allMembers } from '../../core/members.ts';
import type { Call } from '../../core/protocol/grpc/call.ts';
import { ENUMERATIONS } from '../../core/protocol/grpc/messages.ts';
import { ETCD_VERSION } from '../../core/protocol/grpc/methods.ts';
import { decodeMessage, encodeMessage } from '../../core/protocol/grpc/objects.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { lineOf } from '../../core/roster/record.ts';
import { leaderOf } from '../route.ts';
import { lacksDiskSpace } from '../storage/disk-space.ts';
import { lacksMemory } from '../storage/memory-room.ts';
import { lacksEtcdQuota } from '../storage/quota-alarm.ts';
import { OWN_ALARMS } from './errors.ts';
import { isRoot } from './rights.ts';
import { groupOf, type Outcome, spaceOf } from './state.ts';
import type { EtcdView } from './view.ts';

/** Tools take a size of 0 for a fault. */
const EMPTY_BYTES = 4096;
const NO_SPACE = ENUMERATIONS.AlarmType.indexOf('NOSPACE');

export const responseOf = (node: EtcdView, ...parts: Uint8Array[]): Outcome => ({
  revision: spaceOf(node).revision,
  parts,
});

export const isLearner = ({ roster: { record } }: EtcdView, id: number): boolean =>
  record !== null && lineOf(record, id)?.role === 'learner';

/** The alarm NOSPACE. Clients get the same error for a full quota and for a full disk. */
export const hasSpaceAlarm = (node: EtcdView): boolean =>
  lacksEtcdQuota(groupOf(node).store) || lacksDiskSpace(node) || lacksMemory(node, groupOf(node));

export function status(node: EtcdView): Outcome {
  const { raft, store, route } = groupOf(node);
  const { bytes, historyBytes } = spaceOf(node);
  const leader = leaderOf(node, route);
  const errors = leader === null ? [ETCD_ERROR.NO_LEADER.text] : [];
  if (hasSpaceAlarm(node)) errors.push(`memberID:${node.config.id} alarm:NOSPACE`);
  // etcd has no alarm for these.
  if (etcdShareOf(store).refusesWrites) errors.push('apex-kv: READ_ONLY: writes are refused');
  if (store.paused === null && store.fence.isRestoring)
    errors.push('apex-kv: RESTORING: clients are refused');
  const fields = encodeMessage('StatusResponse', {
    version: ETCD_VERSION,
    storageVersion: ETCD_VERSION,
    dbSize: EMPTY_BYTES + bytes,
    dbSizeInUse: EMPTY_BYTES + bytes - historyBytes,
    dbSizeQuota: store.settings!.quotaBytes,
    leader: BigInt(leader?.id ?? 0),
    raftIndex: raft.commitIndex,
    raftTerm: raft.currentTerm,
    raftAppliedIndex: store.appliedIndex,
    isLearner: isLearner(node, node.config.id),
    errors,
    downgradeInfo: {},
  });
  return responseOf(node, fields);
}

/**
 * Every port takes TLS if one does, so the URLs have the scheme that the caller has used. As in etcd,
 * a member that has never run has neither a name nor a client URL.
 */
export function memberList(node: EtcdView, call: Call): Outcome {
  const { ids, addresses, record } = node.roster;
  const started = new Set(allMembers(currentConfiguration(groupOf(node).raft)).map(({ id }) => id));
  const scheme = call.login.isEncrypted ? 'https' : 'http';
  // Without a record the ids are those of `--peers`, which may name other nodes too.
  const listed = record === null ? ids.filter((id) => started.has(id)) : ids;
  const members = listed.map((id) => {
    const urls = addresses.has(id) ? [`${scheme}://${addresses.get(id)}`] : [];
    if (!started.has(id)) return { id: BigInt(id), peerUrls: urls, isLearner: true };
    const name = `node-${id}`;
    return {
      id: BigInt(id),
      name,
      peerUrls: urls,
      clientUrls: urls,
      isLearner: isLearner(node, id),
    };
  });
  return responseOf(node, encodeMessage('MemberListResponse', { members }));
}

/** The alarm ends by itself when there is room, so disarming it does nothing. */
export function alarm(node: EtcdView, message: Uint8Array): Outcome {
  const request = decodeMessage('AlarmRequest', message);
  if (request === null) return ETCD_ERROR.MALFORMED;
  const action = ENUMERATIONS.AlarmAction[request.action];
  if (action === 'ACTIVATE') return OWN_ALARMS;
  const isListed = action === 'GET' && request.alarm <= NO_SPACE && hasSpaceAlarm(node);
  const alarms = isListed ? [{ memberId: BigInt(node.config.id), alarm: NO_SPACE }] : [];
  return responseOf(node, encodeMessage('AlarmResponse', { alarms }));
}

/** Authentication counts as enabled unless a caller without a login may do everything. */
export function authStatus(node: EtcdView): Outcome {
  const { users } = node.connections.logins;
  const anonymous = users.forEtcd(users.anonymous);
  const enabled = anonymous === null || !isRoot(anonymous);
  const fields = { enabled, authRevision: Math.max(1, users.revision) };
  return responseOf(node, encodeMessage('AuthStatusResponse', fields));
}
