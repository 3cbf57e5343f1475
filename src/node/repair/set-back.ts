/**
 * Detects a store that was *set back*: its directory was replaced by an older copy. Such a store has
 * lost synced entries and votes, so it is replaced like a lost one (docs/internals/architecture.md#repair).
 *
 * 1. A node tells its peers how far its log is synced. They keep that in memory, and repeat it in
 *    their own reports. Every pair of members of which one is or was a voter does so.
 * 2. Only the store's own node judges. It was set back if an *earlier run* had synced beyond the
 *    position at which this run found the log. That stays true however late a report arrives.
 * 3. A peer keeps a position until it hears of a run that found the log at least that long. So a
 *    store cannot hide its loss by writing more.
 * 4. A leader whose follower has lost acknowledged entries (core/raft/replies.ts) reports a position
 *    that no log reaches. That covers the writes since the follower's last report.
 * 5. The node then takes no more Raft messages, records the fact in its identity, and fails. Its next
 *    boot asks to discard the store (log-repair.ts).
 * 6. One of two voters keeps its store, because no leader could approve the discard. That is safe
 *    for that group: every quorum includes the other voter, which has forgotten nothing.
 */
import { failure } from '../../base/errors.ts';
import { type Millis, millis, NEVER, NOBODY, type NodeId, type StoreId } from '../../base/units.ts';
import { allMembers, includesMember, isVoter } from '../../core/members.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import {
  BEYOND_EVERY_LOG,
  encodePositions,
  type Positions,
  REPAIR_TYPE,
} from '../../core/repair/codec.ts';
import { CATALOG_GROUP, type Configuration, type Member } from '../../core/types.ts';
import { comparePositions, LOG_START, type Position } from '../../core/wal/flush.ts';
import { failNode, findGroup } from '../common.ts';
import type { Group } from '../group.ts';
import { stepIdentity } from '../storage/identity.ts';
import type { RepairView } from './view.ts';

/** The furthest position to which a peer's store has synced its log. */
interface Seen {
  readonly store: StoreId;
  /** The run of the peer that reported it. */
  readonly nonce: number;
  readonly end: Position;
}

export interface SetBackWatch {
  /** Where this run found the end of its log. */
  found: Position;
  /** A node id has 16 bits, which bounds this map. */
  readonly seen: Map<NodeId, Seen>;
  dueAt: Millis;
  /** The peer that has proved that this store must be replaced, or NOBODY. */
  witness: NodeId;
  /** The last finding about this store or a follower's, for the log. */
  finding: string;
}

/** No run has this nonce. */
const NO_RUN = 0;

export const newSetBackWatch = (reportMs: number): SetBackWatch => ({
  found: LOG_START,
  seen: new Map(),
  dueAt: reportMs === 0 ? NEVER : millis(0),
  witness: NOBODY,
  finding: '',
});

/** Needs no deadline: Raft's timers and the peers' messages cause enough turns. */
export function tickSetBack(node: RepairView): void {
  const { setBack, config, now } = node;
  if (setBack.witness !== NOBODY) {
    giveUpStore(node);
    return;
  }
  setBack.dueAt = millis(now + config.positionsMs);
  const catalog = findGroup(node, CATALOG_GROUP);
  if (catalog === null || node.roster.standing === 'removed') return;
  const configuration = currentConfiguration(catalog.raft);
  for (const member of allMembers(configuration)) {
    if (member.id !== config.id && reportsTo(node, configuration, member)) report(node, member);
  }
}

function reportsTo(node: RepairView, configuration: Configuration, member: Member): boolean {
  const { end } = seenOf(node.setBack, member);
  return end !== LOG_START || isVoter(configuration, node.self!) || isVoter(configuration, member);
}

function report({ setBack, nonce, peers, syncedEnd }: RepairView, to: Member): void {
  const { found } = setBack;
  const seen = seenOf(setBack, to);
  const body = { nonce, found, synced: syncedEnd, seenNonce: seen.nonce, seen: seen.end };
  const head = { channel: CHANNEL.REPAIR, type: REPAIR_TYPE.POSITIONS, group: 0 };
  peers!.send(to, head, [encodePositions(body)]);
}

function seenOf({ seen }: SetBackWatch, { id, store }: Member): Seen {
  const known = seen.get(id);
  return known?.store === store ? known : { store, nonce: NO_RUN, end: LOG_START };
}

export function receivePositions(node: RepairView, from: Member, positions: Positions): void {
  const { setBack } = node;
  if (node.phase !== 'serving' || setBack.witness !== NOBODY) return;
  notePeer(setBack, from, positions);
  const { seenNonce, seen } = positions;
  const isSetBack = seenNonce !== node.nonce && comparePositions(seen, setBack.found) > 0;
  if (!isSetBack) return;
  const fact = `node ${from.id} has seen it sync more than its directory holds`;
  if (node.groups.some(isOneOfTwoVoters)) {
    // The peers then forget the position, and this run ignores their reports of it.
    setBack.found = seen;
    report(node, from);
    const outcome = 'As one of two voters it cannot be replaced, so it only catches up';
    noteFinding(node, `this store is an older copy: ${fact}. ${outcome}`);
    return;
  }
  setBack.witness = from.id;
  setBack.dueAt = node.now;
}

/**
 * Keeps a peer's reported position, unless its run found a shorter log than is known (rule 3). So a
 * late report of an earlier run changes nothing.
 */
function notePeer(setBack: SetBackWatch, from: Member, { nonce, found, synced }: Positions): void {
  const known = seenOf(setBack, from);
  const reached = nonce === known.nonce ? synced : found;
  if (comparePositions(reached, known.end) < 0) return;
  setBack.seen.set(from.id, { store: from.store, nonce, end: synced });
}

function isOneOfTwoVoters({ raft }: Group): boolean {
  const { voters, outgoing } = currentConfiguration(raft);
  return [voters, outgoing].some(
    (half) => half.length === 2 && includesMember(half, raft.config.self),
  );
}

/** Rule 4. */
export function followerLostEntries(node: RepairView, group: Group, follower: Member): void {
  const fact = `node ${follower.id} has lost entries of group ${group.id} that it had synced`;
  noteFinding(node, `${fact}, so its directory is an older copy`);
  const { id, store } = follower;
  node.setBack.seen.set(id, { store, nonce: NO_RUN, end: BEYOND_EVERY_LOG });
  report(node, follower);
}

export function noteFinding(node: RepairView, finding: string): void {
  node.counters.storesSetBack++;
  node.setBack.finding = finding;
}

/**
 * Records in the identity that the store was set back, and then fails the node (rule 5). It runs in
 * every turn until the identity is durable.
 */
function giveUpStore(node: RepairView): void {
  if (node.adopting !== null || node.identity.draft !== null) return;
  if (!node.storedIdentity!.isSetBack) {
    stepIdentity(node, { kind: 'set-back' });
    return;
  }
  const detail = `node ${node.setBack.witness} has seen this store sync more than its directory holds`;
  failNode(node, failure('STORE_SET_BACK', detail));
}
