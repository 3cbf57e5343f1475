/**
 * Follows the users in group 0's catalog, and decides whether this node knows them (ADR 0028).
 *
 * A node checks requests against its own replica, and the leader trusts it. So a replica that may
 * have missed a change admits nobody. That is so
 *
 * 1. until the boot has loaded the snapshot,
 * 2. until it has caught up, if at the boot its log held a change of users, or it lacked the
 *    catalog: it is joining or empty, or its snapshot is damaged,
 * 3. while it knows a leader but is far behind it, or has not caught up since it found one, and
 * 4. for a moment after it has learnt of a revocation late. The host closes the connections only after
 *    the turn. Until then their watchers would get all that the node has missed.
 *
 * It also admits nobody below the lowest served feature level (lifecycle/old-level.ts).
 *
 * Rule 3 holds only if this node or a peer has users or revocations, so other clusters are not affected.
 * Under rule 3, a request that the known users allow is parked until the node has caught up. It is
 * refused if the users change before that. A change of the revoked certificates counts as one of users.
 */

import { type Millis, millis, NEVER, NOBODY } from '../../base/units.ts';
import { USERS_RECORD } from '../../core/access/record.ts';
import { REVOKED_RECORD, readRevocations } from '../../core/access/revoked-keys.ts';
import type { Users } from '../../core/access/users.ts';
import { encodeCommand } from '../../core/command.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import { readCatalog } from '../../core/engine/catalog.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { ENTRY_KIND } from '../../core/entry.ts';
import { HAS_REVOCATIONS, HAS_USERS } from '../../core/protocol/peer-frame.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { CATALOG_GROUP, OPERATION } from '../../core/types.ts';
import { findGroup, requestHousekeeping } from '../common.ts';
import { execute } from '../forwarding/to-leader.ts';
import { type Group, isLeading } from '../group.ts';
import { entryOf, requestOf } from '../group-state/batch.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { refuseAllWaiting } from '../requests/queues.ts';
import { Errand } from '../spreading/spread.ts';
import type { RoutingView } from './view.ts';

/** Rule 4 lasts this long, and at least until the next turn has routed its requests. */
const CLOSING_MS = 100;
const SEED_RETRY_MS = 500;
/** A new cluster refuses proposals for a moment, until it has recorded its members' stores. */
const SEED_REFUSED_MS = 10;

/** The key digests of the revoked certificates, as of a revision of their record. */
export interface RevokedKeys {
  readonly revision: number;
  readonly digests: readonly string[];
}

export class UserWatch {
  /** The store whose catalog was read, and its count of changes then. */
  store: StoreState | null = null;
  changes = 0;
  /** When `storeFirstUsers` next sends its commands. NEVER: it has none to send. */
  seedAt: number = NEVER;
  /** This node or a peer has had a record of users. */
  exist = false;
  /** This node or a peer has had a record of revoked certificates. */
  hasRevocations = false;
  /** When rule 4 began, or null if it does not apply. */
  closingSince: Millis | null = null;
  /** At the boot the log held a change of users, and the node has not caught up since (rule 2). */
  hasPendingChange = false;
  /** Rule 2 as well, but nothing shows that there are users: the cluster may be a new one. */
  lacksCatalog = false;
  isCaughtUp = false;
  /** The users became known after this turn had routed its requests. */
  hasJustLearnt = false;
  /** When a leader was last known, and when one was found after a long time without. */
  leaderAt = millis(0);
  foundAt: Millis | null = null;
  /** The host reads this after each turn, and closes the connections of these certificates. */
  revoked: RevokedKeys = { revision: 0, digests: [] };
}

const isGuarded = (watch: UserWatch): boolean => watch.exist || watch.hasRevocations;

/** Whether the node has read the record of users or, in a cluster without users, of revocations. */
const hasRecord = ({ userWatch, connections }: RoutingView): boolean =>
  (userWatch.exist ? connections.logins.users : userWatch.revoked).revision > 0;

/** Whether the node admits nobody, because its users or revocations may be outdated (rules 2 and 4). */
const refusesAll = (watch: UserWatch): boolean =>
  watch.hasPendingChange || watch.lacksCatalog || watch.closingSince !== null;

/**
 * Marks the users as unknown if the node may have missed a change of them. It runs before routing,
 * because this turn's frames may have shown that the node is behind.
 */
export function invalidateStaleUsers(node: RoutingView): void {
  const { logins } = node.connections;
  logins.flush();
  if (!isGuarded(node.userWatch) || !logins.users.isKnown || knowsUsers(node)) return;
  logins.users.isKnown = false;
  requestHousekeeping(node);
  if (!mayHoldRequests(node)) refuseAllWaiting(node);
}

/** Whether a node whose users may be stale has had a record of them, and only needs to catch up. */
export const mayHoldRequests = (node: RoutingView): boolean =>
  !refusesAll(node.userWatch) && !node.oldLevel.refusesClients && hasRecord(node);

const mustClose = ({ closing }: Users): boolean => closing.length > 0;

/** Whether `followUsers` has nothing to do until the catalog or its leader changes. */
export function areUsersSettled({
  userWatch: watch,
  connections: { logins },
}: RoutingView): boolean {
  if (!logins.users.isKnown || mustClose(logins.users)) return false;
  return watch.isCaughtUp && !watch.hasJustLearnt && watch.closingSince === null;
}

/** Puts changed users into effect. Call it after the stores have run. */
export function followUsers(node: RoutingView): void {
  if (node.phase !== 'serving') return;
  const { userWatch: watch } = node;
  const { logins } = node.connections;
  if (node.now - (watch.closingSince ?? node.now) >= CLOSING_MS) watch.closingSince = null;
  const group = findGroup(node, CATALOG_GROUP);
  if (group !== null) {
    const { store } = group;
    const isSame = store === watch.store && store.catalogChanges === watch.changes;
    if (!isSame) loadUsers(node, group);
    noteProgress(node, group);
  }
  logins.accessControl.isSeeding = mustClose(logins.users) && logins.users.revision === 0;
  scheduleFirstUsers(node, group);
  if (node.oldLevel.refusesClients) {
    logins.users.isKnown = false;
    refuseAllWaiting(node);
  }
  watch.hasJustLearnt = !logins.users.isKnown && knowsUsers(node);
  logins.users.isKnown ||= watch.hasJustLearnt;
}

function loadRevoked(node: RoutingView, { store, raft }: Group): void {
  const record = readCatalog(store, REVOKED_RECORD);
  if (record === null || record.revision <= node.userWatch.revoked.revision) return;
  node.userWatch.hasRevocations = true;
  node.peers!.catalogFlags |= HAS_REVOCATIONS;
  const { users } = node.connections.logins;
  if (!users.isKnown || raft.leader === NOBODY) {
    users.isKnown = false;
    node.userWatch.closingSince = node.now;
    refuseAllWaiting(node);
  }
  const digests = readRevocations(latin1(record.value)).map(({ digest }) => digest);
  node.userWatch.revoked = { revision: record.revision, digests };
}

function loadUsers(node: RoutingView, group: Group): void {
  loadRevoked(node, group);
  const { store, raft } = group;
  const { userWatch: watch } = node;
  watch.store = store;
  watch.changes = store.catalogChanges;
  const record = readCatalog(store, USERS_RECORD);
  // The record is never removed, but a store that is being rebuilt is empty.
  if (record === null) return;
  watch.exist = true;
  node.peers!.catalogFlags |= HAS_USERS;
  const { logins } = node.connections;
  const wasCurrent = logins.users.isKnown && raft.leader !== NOBODY;
  if (!wasCurrent && record.revision !== logins.users.revision) refuseAllWaiting(node);
  logins.load(latin1(record.value), record.revision);
}

/** Whether the node has gone without a leader for long, or has been suspended. */
const wasAway = ({
  userWatch: { leaderAt, foundAt },
  usersLagMsMax,
  now,
  awakeSince,
}: RoutingView): boolean => now - leaderAt > usersLagMsMax || awakeSince > (foundAt ?? now);

function noteProgress(node: RoutingView, group: Group): void {
  const { userWatch: watch, now } = node;
  const { raft, store, freshness, rebuild } = group;
  if (rebuild !== null || wasAway(node)) {
    watch.isCaughtUp = false;
    watch.foundAt = null;
  }
  if (raft.leader === NOBODY || rebuild !== null) return;
  watch.leaderAt = now;
  watch.foundAt ??= now;
  if (watch.isCaughtUp || store.appliedTerm !== raft.currentTerm) return;
  // A goal is replaced only once it is reached.
  const { index, since } = freshness.goal;
  watch.isCaughtUp = store.appliedIndex >= index || (since ?? 0) > watch.foundAt;
  if (!watch.isCaughtUp) return;
  watch.hasPendingChange = false;
  watch.lacksCatalog = false;
}

function knowsUsers(node: RoutingView): boolean {
  const { userWatch: watch, now } = node;
  if (refusesAll(watch) || node.oldLevel.refusesClients) return false;
  if (!isGuarded(watch)) return true;
  const group = findGroup(node, CATALOG_GROUP);
  // Other groups can have a leader before group 0 has reached this node.
  if (group === null) return false;
  if (group.raft.leader === NOBODY) return hasRecord(node);
  const { index, since } = group.freshness.goal;
  const lags = group.store.appliedIndex < index && now - (since ?? now) > node.usersLagMsMax;
  return watch.isCaughtUp && !wasAway(node) && !lags;
}

/** A follower waits first, because the leader usually has the same flags. */
function scheduleFirstUsers(node: RoutingView, group: Group | null): void {
  const { userWatch: watch, connections, now } = node;
  const isDue =
    mustClose(connections.logins.users) && watch.isCaughtUp && !node.oldLevel.refusesClients;
  if (!isDue || group === null || group.raft.leader === NOBODY) watch.seedAt = NEVER;
  else if (watch.seedAt === NEVER) watch.seedAt = now + (isLeading(group) ? 0 : SEED_RETRY_MS);
}

/** Sends the commands that close the cluster, again and again until this node has applied them. */
export function storeFirstUsers(node: RoutingView): void {
  const { users } = node.connections.logins;
  node.userWatch.seedAt = node.now + SEED_RETRY_MS;
  if (node.phase !== 'serving' || node.stopping !== null) return;
  const operation = OPERATION.COMMANDS;
  const value = encodeCommandList(users.closing.map((words) => ({ words })));
  const source = encodeCommand({ operation, value });
  const group = findGroup(node, CATALOG_GROUP);
  // Unlike a client's write, this one does not wait for disk space or for slowed writers.
  if (group !== null && isLeading(group)) {
    const [entryKind, bytes] = [ENTRY_KIND.COMMANDS, entryOf(source)];
    const before = lastIndex(group.raft.log);
    stepRaft(node, group, { kind: 'propose', entryKind, count: 1, bytes, wall: node.wall });
    if (lastIndex(group.raft.log) === before) node.userWatch.seedAt = node.now + SEED_REFUSED_MS;
    return;
  }
  execute(node, node.routes[CATALOG_GROUP]!, requestOf(new Errand(), 0, source));
}
