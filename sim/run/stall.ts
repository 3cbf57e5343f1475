/**
 * Proves that a core can never make progress, because it needs something that only permanently lost
 * nodes have. Without such a proof, the core must serve.
 *
 * 1. Every node of the core must be running and must have read its disk. No loss prevents that.
 * 2. formation: the catalog's group accepts nothing until every initial member holds entry 1
 *    (docs/internals/architecture.md, "Identity"), and one of them is outside the core.
 * 3. quorum: no node of the core can win an election in some group (thesis §3.6.1, §4.3). Each
 *    candidate uses the configuration in its own log, a joint one needs both halves, and lost
 *    stores do not count. If a node can win, the cluster must elect one.
 * 4. state: the only electable node has lost its state, and only a leader could replace it.
 * 5. damage: a node needs entries that the core does not hold, and its group cannot elect a leader
 *    to approve discarding its store.
 */
import type { NodeId } from '../../src/base/units.ts';
import { includesMember } from '../../src/core/members.ts';
import { isFormed } from '../../src/core/raft/configurations.ts';
import { lastIndex, lastTerm } from '../../src/core/raft/log.ts';
import { currentConfiguration, type RaftState } from '../../src/core/raft/state.ts';
import type { Member, MissingEntry } from '../../src/core/types.ts';
import { heldEntry } from '../../src/core/wal/recovery/repair.ts';
import type { NodeState } from '../../src/node/state.ts';
import { isQuorum } from '../check/online/quorum.ts';
import type { Cluster } from './cluster.ts';

export interface Stall {
  readonly reason: 'formation' | 'quorum' | 'state' | 'damage';
  readonly detail: string;
}

/** Null: the core must make progress. */
export function whyStalled(cluster: Cluster, core: readonly NodeId[]): Stall | null {
  const states = core.flatMap((id) => cluster.node(id)?.state ?? []);
  const serving = states.filter(({ phase }) => phase === 'serving');
  const repairing = states.filter(({ phase }) => phase === 'repairing');
  if (serving.length + repairing.length < core.length) return null;
  let stall: Stall | null = null;
  for (let group = 0; group < cluster.config.node.settings.groupCount; group++) {
    stall ??= stallOf(cluster, core, group, serving);
  }
  if (repairing.length === 0 || stall === null || stall.reason === 'formation') return stall;
  if (!repairing.every((state) => isUnrepairable(state, serving))) return null;
  return {
    reason: 'damage',
    detail: `node ${idsOf(repairing)} needs lost entries; ${stall.detail}`,
  };
}

/**
 * A disk that misreads an intact snapshot twice costs its node the state, beside the one store that the
 * atlas may damage. If no leader can be elected then, the operator restarts that node, as the runbook
 * says. Returns whether there was such a node.
 */
export function restartMisread(cluster: Cluster, core: readonly NodeId[]): boolean {
  const { world, atlas } = cluster;
  if ((world.faults.summary()['disk-misdirected-read'] ?? 0) < 2) return false;
  const misread = core.filter((id) => {
    const groups = cluster.node(id)?.state.groups ?? [];
    const hasLostState = groups.some(({ rebuild }) => rebuild?.code === 'SNAPSHOT_DAMAGED');
    return hasLostState && !atlas.mayHoldDamage(id);
  });
  if (misread.length === 0 || whyStalled(cluster, core) === null) return false;
  for (const id of misread) {
    world.process(id).crash('process');
    world.process(id).start();
  }
  return true;
}

function stallOf(
  cluster: Cluster,
  core: readonly NodeId[],
  group: number,
  serving: readonly NodeState[],
): Stall | null {
  const rafts = serving.flatMap(({ groups }) => groups.find(({ id }) => id === group)?.raft ?? []);
  // After all nodes restart, they no longer know that the group had formed.
  const unformed =
    group > 0 || rafts.some((raft) => isFormed(raft))
      ? null
      : formationStall(cluster, core, group, rafts);
  if (unformed !== null) return unformed;
  const eligible = rafts.filter(isNamed);
  const winner = eligible.find((raft) => canWin(raft, rafts));
  if (winner !== undefined && !winner.isQuarantined) return null;
  const able = eligible.some((raft) => !raft.isQuarantined && canWin(raft, rafts));
  if (able) return null;
  const logs = eligible.map(describeLog).join('; ');
  const reason = winner === undefined ? 'quorum' : 'state';
  return { reason, detail: `group ${group}: no node of ${core.join(' ')} can be elected: ${logs}` };
}

function formationStall(
  { stores, config }: Cluster,
  core: readonly NodeId[],
  group: number,
  rafts: readonly RaftState[],
): Stall | null {
  const initialMembers = rafts.flatMap((raft) => currentConfiguration(raft).voters);
  const isThere = ({ id, store }: Member): boolean => core.includes(id) && stores.get(id) === store;
  const lost = initialMembers.find((member) => !isThere(member));
  // If no node of the core knows of a cluster, forming one takes all nodes.
  const isNoneLost = initialMembers.length > 0 ? lost === undefined : core.length === config.nodes;
  if (isNoneLost) return null;
  const subject = lost === undefined ? 'some' : `node ${lost.id}`;
  return { reason: 'formation', detail: `group ${group} is not formed, and ${subject} is lost` };
}

/** Whether the node votes in a configuration that no committed one has replaced, as far as it knows. */
const isNamed = ({ configurations, config, commitIndex }: RaftState): boolean =>
  configurations.some(({ configuration: { voters, outgoing } }, at) => {
    const isReplaced = (configurations[at + 1]?.index ?? Number.POSITIVE_INFINITY) <= commitIndex;
    return !isReplaced && includesMember([...voters, ...outgoing], config.self);
  });

/**
 * Whether the candidate's log is at least as up to date as those of a quorum in its configuration.
 */
function canWin(candidate: RaftState, rafts: readonly RaftState[]): boolean {
  return isQuorum(currentConfiguration(candidate), ({ id, store }) => {
    const voter = rafts.find(({ config: { self } }) => self.id === id && self.store === store);
    return voter !== undefined && !isBetter(voter, candidate);
  });
}

/** Whether `left` has the more up-to-date log (thesis §3.6.1). */
export function isBetter(left: RaftState, right: RaftState): boolean {
  const [ours, theirs] = [lastTerm(left.log), lastTerm(right.log)];
  return ours === theirs ? lastIndex(left.log) > lastIndex(right.log) : ours > theirs;
}

/** Whether the core cannot supply all missing entries. */
function isUnrepairable({ repair }: NodeState, serving: readonly NodeState[]): boolean {
  if (repair === null || !repair.config.isRepairable) return true;
  const isHeld = (missing: MissingEntry): boolean =>
    serving.some(({ wal }) => wal !== null && heldEntry(wal, missing) !== null);
  return !repair.missing.every(isHeld);
}

function describeLog(raft: RaftState): string {
  const { voters, outgoing } = currentConfiguration(raft);
  const halves = [voters, ...(outgoing.length === 0 ? [] : [outgoing])].map((half) =>
    half.map(({ id, store }) => `${id}/${store.slice(0, 4)}`).join(' '),
  );
  const end = `${lastIndex(raft.log)} of term ${lastTerm(raft.log)}`;
  const { id, store } = raft.config.self;
  return `${id}/${store.slice(0, 4)} at ${end} needs a majority of ${halves.join(' and of ')}`;
}

const idsOf = (states: readonly NodeState[]): string =>
  states.map(({ config }) => config.id).join(' ');
