/** How a change of the wanted members gets into the log: from a client, or from a leader itself. */

import { type Failure, failure } from '../../base/errors.ts';
import { type Host, replicasMax } from '../../core/placement/planner.ts';
import type { CatalogChange, Login, Refusal } from '../../core/protocol/logins.ts';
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
import { CATALOG_GROUP } from '../../core/types.ts';
import { type CommonView, catalogMembers, findGroup } from '../common.ts';
import { HTTP_ADDRESS } from '../config.ts';
import { type Group, isLeading } from '../group.ts';
import { mayProposeOwn, proposeWords } from '../proposals/own-entries.ts';
import { isServed } from '../replication/feature-level.ts';
import { hostsOf, plannedMoves } from './hosts.ts';
import { planChange } from './plan.ts';
import { isBarred } from './removed-peers.ts';
import { checkRevocation } from './revocations.ts';
import type { HostsView, MembershipView } from './view.ts';

/** The members of a cluster that has no record yet, or why they are not known. */
export function firstRecord(node: CommonView): MemberRecord | string {
  const all = catalogMembers(node);
  if (all.length === 0) return 'this node knows no cluster yet';
  const members: MemberLine[] = [];
  for (const id of new Set(all.map((member) => member.id))) {
    const address = node.roster.addressOf(id) ?? '';
    if (readAddress(address) === null) return `this node's flags have no address of node ${id}`;
    members.push({ id, role: 'voter', address, since: 0, moved: 0 });
  }
  return { members, removed: [] };
}

export const currentRecord = (node: CommonView): MemberRecord | string =>
  node.roster.wanted ?? firstRecord(node);

function loggedWords(node: MembershipView, change: MemberChange, record: MemberRecord): string[] {
  const words = wordsOf(change);
  return node.roster.wanted === null ? [...words, 'FROM', writeRecord(record)] : words;
}

/** Checks a client's MEMBER, GROUPS or CERTIFICATE command, and returns the words for the log. */
export function prepareMemberChange(
  node: MembershipView,
  login: Login,
  { words, record: changed }: CatalogChange,
): readonly string[] | Refusal {
  if (changed === 'revoked') return checkRevocation(node, words) ?? words;
  const { proof, user, connection } = login;
  const isProven = proof === 'certificate' || (proof === 'password' && user?.isOpen === false);
  const address = node.connections.find(connection)?.address ?? '';
  if (!isProven && address !== HTTP_ADDRESS && !isLoopbackAddress(address)) {
    node.connections.logins.accessControl.forbid(login, {
      denial: 'command',
      command: 'member',
      name: null,
    });
    return { code: 'FORBIDDEN', text: 'NOPERM Without a login, members change only on loopback' };
  }
  if (changed === 'group-settings') return words;
  if (changed === 'placement') {
    return { code: 'BAD_MEMBER_CHANGE', text: 'ERR only a leader places groups' };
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
    voters: plannedVoters(node, record, change) ?? voters.map(({ id }) => id),
    reachable: [node.config.id, ...node.memberWatch.linksUp],
    addressOf: (id) => node.roster.addressOf(id),
  });
  const refusal = 'code' in plan ? plan : replicaShortage(node, record, change);
  if (refusal === null) return loggedWords(node, change, record);
  return { code: refusal.code, text: `ERR ${refusal.detail}` };
}

/** With several groups, the catalog's votes move to nodes that stay. Null: they do not move. */
export function plannedVoters(
  node: HostsView,
  record: MemberRecord,
  change: MemberChange,
): readonly number[] | null {
  const next = applyChange(record, change, 0);
  if (change.kind !== 'remove' || typeof next === 'string') return null;
  return plannedMoves(node, next)?.homes[CATALOG_GROUP] ?? null;
}

/** Refuses a change that takes a working replica from every group. A dead node may always go. */
export function replicaShortage(
  node: HostsView,
  record: MemberRecord,
  change: MemberChange,
): Failure | null {
  const placement = node.placement.record;
  const next = applyChange(record, change, 0);
  if (placement === null || typeof next === 'string') return null;
  const hosts = hostsOf(node, placement).filter(({ isLeaving }) => !isLeaving);
  const stays = ({ id }: Host): boolean => lineOf(next, id)?.role === 'voter';
  const after = replicasMax(hosts.filter(stays));
  const before = replicasMax(hosts.filter((host) => host.state === 'up' || stays(host)));
  if (after >= Math.min(before, placement.replicas)) return null;
  const cause = `groups have ${placement.replicas} replicas, but there would be room for ${after}`;
  return failure('UNSAFE_CHANGE', `${cause}; add a node first, or set fewer replicas`);
}

/** A leader has one change of its own under way at a time. Returns whether it proposed this one. */
export function proposeChange(
  node: MembershipView,
  group: Group,
  change: MemberChange,
  author?: Uint8Array,
): boolean {
  const record = currentRecord(node);
  if (!mayProposeOwn(group) || !isServed(node, group) || typeof record === 'string') return false;
  if (typeof applyChange(record, change, 0) === 'string') return false;
  return proposeWords(node, group, loggedWords(node, change, record), author);
}

/** The net has checked the caller's certificate, here or at the peer that passed the call on. */
export function admitCertified(node: MembershipView, join: Join): void {
  const { roster, config } = node;
  const group = findGroup(node, CATALOG_GROUP);
  if (!config.arePeersCertified || group === null || !isLeading(group)) return;
  const record = currentRecord(node);
  if (typeof record === 'string' || lineOf(record, join.id) !== null) return;
  const { id, address, role } = join;
  const change = { kind: 'add', members: [{ id, address, role }] } as const;
  const plan = planChange(record, change, { voters: [config.id], reachable: [config.id] });
  if (roster.isBuried(join) || isBarred(node, id) || 'code' in plan) return;
  const author = node.connections.logins.accessControl.authors.of(
    `node/${id}`,
    clientAddressOf(address),
  );
  if (!proposeChange(node, group, change, author)) return;
  const what = wordsOf(change).join(' ');
  const event = { kind: 'change-requested', connection: 0, user: `node/${id}`, what } as const;
  node.ports.access.report(event, clientAddressOf(address));
}

/** For MEMBER LIST. A node tells nobody until it has known the users. */
export function listMembers(node: HostsView): ListedMember[] {
  const { roster } = node;
  const { users } = node.connections.logins;
  const group = findGroup(node, CATALOG_GROUP);
  if (group === null || (!users.isKnown && users.revision === 0)) return [];
  const { voters, learners } = currentConfiguration(group.raft);
  const lines = roster.record?.members ?? roster.ids.map((id) => ({ id, role: 'voter' as const }));
  return lines.flatMap(({ id, role }) => {
    const address = roster.addresses.get(id);
    // With several groups, the catalog has only a few voters.
    const mustVote = role === 'voter' && node.placement.record === null;
    const isIn = (mustVote ? voters : [...voters, ...learners]).some((it) => it.id === id);
    if (address === undefined || (roster.record === null && !isIn)) return [];
    if (role === 'leaving') return { id, address, role: 'learner', state: role };
    return { id, address, role, state: isIn ? 'active' : 'joining' };
  });
}
