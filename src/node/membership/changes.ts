/** How a change of the wanted members gets into the log: from a client, or from a leader itself. */
import { encodeCommand } from '../../core/command.ts';
import { encodeCommandList } from '../../core/commands/list.ts';
import { ENTRY_KIND } from '../../core/entry.ts';
import { allMembers } from '../../core/members.ts';
import type { Login, Refusal } from '../../core/protocol/logins.ts';
import type { ListedMember } from '../../core/protocol/resp/server.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { applyChange, type MemberChange, readChange, wordsOf } from '../../core/roster/change.ts';
import type { Join } from '../../core/roster/codec.ts';
import {
  clientAddressOf,
  isLoopbackAddress,
  lineOf,
  type MemberLine,
  type MemberRecord,
  readAddress,
  writeRecord,
} from '../../core/roster/record.ts';
import { COMMANDS_LEVEL } from '../../core/settings.ts';
import { CATALOG_GROUP, OPERATION } from '../../core/types.ts';
import { type Group, isLeading } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { entryOf } from '../requests/batch.ts';
import { findGroup, type NodeState } from '../state.ts';
import { hasDiskSpace } from '../storage/disk-space.ts';
import { hasLogSpace } from '../storage/log-limits.ts';
import { planChange } from './plan.ts';

/** The address of the HTTP API's connections. Its routes have checked where the caller is. */
export const HTTP_ADDRESS = 'http:0';

/** The members of a cluster that has no record yet, or why they are not known. */
export function firstRecord(node: NodeState): MemberRecord | string {
  const group = findGroup(node, CATALOG_GROUP);
  const all = group === null ? [] : allMembers(currentConfiguration(group.raft));
  if (all.length === 0) return 'this node knows no cluster yet';
  const members: MemberLine[] = [];
  for (const id of new Set(all.map((member) => member.id))) {
    const address = node.roster.addressOf(id) ?? '';
    if (readAddress(address) === null) return `this node's flags have no address of node ${id}`;
    members.push({ id, role: 'voter', address, since: 0, moved: 0 });
  }
  return { members, removed: [] };
}

export const currentRecord = (node: NodeState): MemberRecord | string =>
  node.roster.wanted ?? firstRecord(node);

function loggedWords(node: NodeState, change: MemberChange, record: MemberRecord): string[] {
  const words = wordsOf(change);
  return node.roster.wanted === null ? [...words, 'FROM', writeRecord(record)] : words;
}

/** Checks a client's MEMBER command, and returns the words for the log. */
export function prepareMemberChange(
  node: NodeState,
  login: Login,
  words: readonly string[],
): readonly string[] | Refusal {
  const { proof, user, connection } = login;
  const isProven = proof === 'certificate' || (proof === 'password' && user?.isOpen === false);
  const address = node.connections.find(connection)?.address ?? '';
  if (!isProven && address !== HTTP_ADDRESS && !isLoopbackAddress(address)) {
    node.connections.logins.gate.report(login, 'forbidden', 'member');
    return { code: 'FORBIDDEN', text: 'NOPERM Without a login, members change only on loopback' };
  }
  const change = readChange(words);
  if (typeof change === 'string') return { code: 'BAD_MEMBER_CHANGE', text: `ERR ${change}` };
  if (change.kind === 'forget') {
    return { code: 'BAD_MEMBER_CHANGE', text: 'ERR only a leader ends a removal' };
  }
  const record = currentRecord(node);
  if (node.groups.length === 0 || node.roster.standing !== 'member') {
    return { code: 'UNAVAILABLE', text: null };
  }
  if (typeof record === 'string') return { code: 'BAD_MEMBER_CHANGE', text: `ERR ${record}` };
  const { voters } = currentConfiguration(findGroup(node, CATALOG_GROUP)!.raft);
  const plan = planChange(record, change, {
    voters: voters.map(({ id }) => id),
    reachable: [node.config.id, ...node.memberWatch.linksUp],
  });
  if (!('code' in plan)) return loggedWords(node, change, record);
  return { code: plan.code, text: `ERR ${plan.detail}` };
}

/** A leader has one change of its own under way at a time. Returns whether it proposed this one. */
export function proposeChange(node: NodeState, group: Group, change: MemberChange): boolean {
  const { raft, store, membership } = group;
  const record = currentRecord(node);
  const isIdle = store.appliedIndex >= Math.max(membership.changeIndex, raft.leading!.noopIndex);
  const level = store.settings?.featureLevel ?? 0;
  if (!isIdle || level < COMMANDS_LEVEL || typeof record === 'string') return false;
  if (typeof applyChange(record, change, 0) === 'string') return false;
  const value = encodeCommandList([{ words: loggedWords(node, change, record) }]);
  const bytes = entryOf(encodeCommand({ operation: OPERATION.COMMANDS, value }));
  if (!hasLogSpace(node, bytes.length) || !hasDiskSpace(node, bytes.length)) return false;
  const entryKind = ENTRY_KIND.COMMANDS;
  const event = { kind: 'propose', entryKind, count: 1, bytes, wall: node.wall } as const;
  const outcome = stepRaft(node, group, event);
  if (outcome.kind === 'accepted') membership.changeIndex = outcome.index;
  return outcome.kind === 'accepted';
}

/** The net has checked the caller's certificate, here or at the peer that passed the call on. */
export function admitCertified(node: NodeState, join: Join): void {
  const { roster, config } = node;
  const group = findGroup(node, CATALOG_GROUP);
  if (!config.arePeersCertified || group === null || !isLeading(group)) return;
  const record = currentRecord(node);
  if (typeof record === 'string' || lineOf(record, join.id) !== null) return;
  const { id, address, role } = join;
  const change = { kind: 'add', members: [{ id, address, role }] } as const;
  const plan = planChange(record, change, { voters: [config.id], reachable: [config.id] });
  if (roster.isBuried(join) || 'code' in plan || !proposeChange(node, group, change)) return;
  const what = wordsOf(change).join(' ');
  const event = { kind: 'change-requested', connection: 0, user: `node/${id}`, what } as const;
  node.ports.access.report(event, clientAddressOf(address));
}

/** For MEMBER LIST. A node tells nobody until it has known the users. */
export function listMembers(node: NodeState): ListedMember[] {
  const { roster } = node;
  const { users } = node.connections.logins;
  const group = findGroup(node, CATALOG_GROUP);
  if (group === null || (!users.isKnown && users.revision === 0)) return [];
  const { voters, learners } = currentConfiguration(group.raft);
  const lines = roster.record?.members ?? roster.ids.map((id) => ({ id, role: 'voter' as const }));
  return lines.flatMap(({ id, role }) => {
    const address = roster.addresses.get(id);
    const isIn = (role === 'voter' ? voters : [...voters, ...learners]).some((it) => it.id === id);
    if (address === undefined || (roster.record === null && !isIn)) return [];
    if (role === 'leaving') return { id, address, role: 'learner', state: role };
    return { id, address, role, state: isIn ? 'active' : 'joining' };
  });
}
