/**
 * A node's health, computed on demand from its state, for /readyz, /health and the log.
 *
 * A node is ready when it makes progress: it serves, hears from a leader, reaches a quorum, and its
 * store keeps up with the commit index. That is about group 0. groups.ts adds the others.
 */
import { type Failure, failure } from '../../base/errors.ts';
import { NOBODY, type NodeId } from '../../base/units.ts';
import { SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import { isFormed } from '../../core/raft/configurations.ts';
import { bytesBetween } from '../../core/raft/log.ts';
import { hasQuorum, majorityOf } from '../../core/raft/quorum.ts';
import { currentConfiguration, type RaftState } from '../../core/raft/state.ts';
import { isLive } from '../../core/swim/state.ts';
import type { Member } from '../../core/types.ts';
import type { Group } from '../../node/group.ts';
import { unlistedMembers } from '../../node/membership/messages.ts';
import { catalogOf, hasSeveralGroups } from '../../runtime/catalog.ts';
import { foreignText, listOf } from '../../runtime/members/foreign-peers.ts';
import { calledText, isLearnerForGood, standingText } from '../../runtime/members/standing.ts';
import { NO_PROBLEMS, type PeerDiagnosis } from '../../runtime/peers/diagnosis.ts';
import type { HealthFacts } from '../facts.ts';
import type { Surroundings } from '../host.ts';
import { checkClock } from './clock-check.ts';
import { followingReplicas, groupsCheck, groupsVote } from './groups.ts';
import { phaseNames, REPAIR_NAMES } from './phase-names.ts';

/** Committed entries that a ready store may still have to apply. */
const APPLY_LAG_MAX = 10_000;
/** The entries of earlier terms that a ready leader may still have to apply. */
const REPLAY_BYTES_MAX = 1024 * 1024;
/** A non-member's announcement is stale after this many announcement intervals. */
const STALE_ANNOUNCEMENTS = 10;
/** A node is not ready after this many election timeouts without its leader or a quorum. */
const QUIET_TIMEOUTS_MAX = 4;

const HOW_TO_JOIN =
  'Correct --id, or start this node with --join and run `kv member add ID HOST:PORT`. ' +
  'For a new cluster, give all nodes the same --peers';

const AWAITS_DISCARD =
  'STORE_SET_BACK: the directory is an older copy. An empty store replaces it once every group has ' +
  'a quorum without this node, so start the nodes that are down. If that cannot give a quorum, ' +
  'follow docs/operate/runbooks.md#a-volume-was-put-back';

export interface Verdict {
  readonly isGood: boolean;
  readonly detail: string;
}

export interface Check extends Verdict {
  readonly name: string;
}

/** `seat` and `room` are aliases of `vote` and `space`. They stay because programs rely on them. */
export function checksOf(node: HealthFacts, around: Surroundings): Check[] {
  const [voting, space] = [vote(node), diskSpace(node)];
  const verdicts = {
    serving: serving(node),
    leader: leader(node, around),
    formed: formed(node),
    seat: voting,
    quorum: quorum(node, around.now),
    apply: applied(node, around),
    state: stateCheck(node),
    room: space,
    fsync: synced(around),
    peers: peers(node, around),
    helpers: helpers(around),
    // A node with a wrong clock serves, but does not campaign.
    clock: { isGood: true, detail: checkClock(node).detail },
    cluster: cluster(node, around),
    vote: voting,
    space,
    ...(hasSeveralGroups(node) && { groups: groupsCheck(node, around.linksDown) }),
  };
  return Object.entries(verdicts).map(([name, verdict]) => ({ name, ...verdict }));
}

export const isReady = (checks: readonly Check[]): boolean => checks.every(({ isGood }) => isGood);

function serving(node: HealthFacts): Verdict {
  const { phase, failure } = node;
  const isStopping = node.stopping !== null;
  const outside = phase === 'serving' ? standingText(node) : null;
  const isGood = phase === 'serving' && !isStopping && outside === null;
  if (isGood && node.oldLevel.refusesClients) {
    const detail = `admits nobody until a leader with --raise-level has raised the feature level to ${SERVED_LEVEL_MIN}`;
    return { isGood: false, detail };
  }
  // Without a group, the other checks say what the node waits for.
  const { users, accessControl } = node.connections.logins;
  if (isGood && (!users.isKnown || accessControl.isSeeding) && catalogOf(node) !== null) {
    return { isGood: false, detail: 'admits nobody until its users are current' };
  }
  const state = isStopping ? 'stopping' : (outside ?? phaseText(node));
  const detail = failure === null ? state : failureText(failure);
  return { isGood, detail };
}

function phaseText({ phase, repair, storedIdentity }: HealthFacts): string {
  if (repair === null) return phaseNames(phase).phase;
  if (storedIdentity?.isSetBack === true) return `${REPAIR_NAMES.phase}: ${AWAITS_DISCARD}`;
  const { missing, config } = repair;
  const lost = config.isRepairable ? `${missing.length} entries` : 'an unknown number of entries';
  return `${REPAIR_NAMES.phase}: WAL_DAMAGED: lost ${lost}; repairing from peers`;
}

const failureText = ({ code, detail }: Failure): string => `${code}: ${detail}`;

function leader(node: HealthFacts, { linksDown, diagnosis }: Surroundings): Verdict {
  const id = catalogOf(node)?.raft.leader ?? NOBODY;
  if (id === NOBODY) {
    return { isGood: false, detail: explainNoLeader(node, linksDown, diagnosis) };
  }
  return { isGood: true, detail: `node ${id}` };
}

/** The cluster accepts commands once every initial member holds entry 1. */
function formed(node: HealthFacts): Verdict {
  const group = catalogOf(node);
  if (group === null) return { isGood: false, detail: 'no group yet' };
  if (isFormed(group.raft)) {
    return { isGood: true, detail: 'every initial member holds the first entry' };
  }
  return { isGood: false, detail: failureText(unformedFailure(group)) };
}

/**
 * A replacement store is not ready until it is a full voter. Otherwise an operator might replace
 * the next node too early and lose the quorum.
 */
function vote(node: HealthFacts): Verdict {
  if (hasSeveralGroups(node)) return groupsVote(node);
  if (isLearnerForGood(node)) return { isGood: true, detail: 'a learner needs none' };
  const isOurs = ({ store }: Member): boolean => store === node.self?.store;
  const group = catalogOf(node);
  const isGood = group !== null && halvesOf(group.raft).every((half) => half.some(isOurs));
  const detail = isGood ? 'this store has a vote' : 'this store has no full vote yet';
  return { isGood, detail };
}

/** The sets that each need a majority: the voters and, in joint consensus, the outgoing voters. */
function halvesOf(raft: RaftState): (readonly Member[])[] {
  const { voters, outgoing } = currentConfiguration(raft);
  return outgoing.length === 0 ? [voters] : [voters, outgoing];
}

/**
 * The leader appends a second configuration once all initial members are present. It may not be
 * committed yet.
 */
export function unformedFailure({ raft }: Group): Failure {
  if (raft.configurations.some(({ index }) => index > 1)) {
    return failure('UNAVAILABLE', 'the commit index is not known yet');
  }
  return failure('STORES_MISSING', 'not every initial member holds the first entry yet');
}

/** The node drops the frames of these peers. */
function oldPeerProblems({ roster, levels }: HealthFacts): string[] {
  const older = roster.ids.filter((id) => (levels.ofId(id) ?? Infinity) < SERVED_LEVEL_MIN);
  return older.length === 0 ? [] : [`a release before 0.8.0 runs on ${listOf(older)}; upgrade it`];
}

/** Why there is no leader, as far as this node knows. The text starts with an error code. */
export function explainNoLeader(
  node: HealthFacts,
  linksDown: readonly NodeId[],
  { problems, unknownTo }: PeerDiagnosis = NO_PROBLEMS,
): string {
  const { formation, config } = node;
  if (node.phase !== 'serving' || formation === null)
    return `UNAVAILABLE: ${phaseNames(node.phase).phase}`;
  const causes = [...oldPeerProblems(node), ...problems];
  const cause = causes.length === 0 ? null : causes.join('. Also, ');
  const outside = standingText(node);
  if (outside !== null) return cause === null ? outside : `${outside}. Also, ${cause}`;
  if (node.cluster !== null) return explainElection(node, linksDown, cause);
  if (!node.roster.mayForm)
    return `NO_LEADER: ${cause ?? 'waiting for a leader to take this store'}`;
  const called = calledText(node);
  if (called !== null && cause === null) return called;
  if (unknownTo.length > 0) {
    return `NOT_A_MEMBER: node ${config.id} is not in --peers of ${listOf(unknownTo)}. ${HOW_TO_JOIN}`;
  }
  const heard = [...formation.heard.values()];
  const full = heard.filter(({ status }) => !status.isEmpty);
  if (full.length > 0) {
    const holders = listOf(full.map(({ member }) => member.id));
    if (!full.some(({ status }) => status.ids.includes(config.id))) {
      return `NOT_A_MEMBER: the cluster of ${holders} has no node ${config.id}. ${HOW_TO_JOIN}`;
    }
    const refused =
      `FORMATION_REFUSED: not empty: ${holders}. This node is empty: it forms no cluster and ` +
      'waits until a leader, elected by a quorum of the stores with the data, adds it';
    return cause === null ? refused : `${refused}. Also, ${cause}`;
  }
  const unheard = config.ids.filter((id) => id !== config.id && !formation.heard.has(id));
  if (cause !== null) return `FORMATION_INCOMPLETE: ${cause}`;
  if (unheard.length > 0) return `FORMATION_INCOMPLETE: no answer from ${listOf(unheard)}`;
  const differing = heard.filter(({ status }) => status.ids.join() !== formation.ids.join());
  if (differing.length > 0) {
    return `FORMATION_LISTS_DIFFER: --peers differs on ${listOf(differing.map(({ member }) => member.id))}`;
  }
  const { named } = config.settings;
  const others = heard
    .filter(({ status }) => status.echo === formation.config.nonce)
    .filter(({ status }) => status.spreadPrefixes !== named.spreadPrefixes)
    .map(({ member }) => member.id);
  // Health pages need no login, so this does not name the prefixes.
  if (others.length > 0)
    return `FORMATION_PREFIXES_DIFFER: --spread-prefixes differs on ${listOf(others)}`;
  if (node.now < formation.config.formsAt)
    return 'FORMATION_INCOMPLETE: this node is empty, and listens for old peers first';
  return 'FORMATION_INCOMPLETE: all have answered; the lowest id forms the cluster';
}

/** Tells an election in progress from a lost quorum. */
function explainElection(
  node: HealthFacts,
  linksDown: readonly NodeId[],
  cause: string | null,
): string {
  const group = catalogOf(node);
  if (group?.raft.leader !== NOBODY) return 'NO_LEADER: waiting for a leader that knows this store';
  if (currentConfiguration(group.raft).voters.length === 0) {
    return 'NO_LEADER: this store has no entry yet; a leader sends it the first one';
  }
  const missing = new Set<string>();
  const remedies: string[] = [];
  for (const half of halvesOf(group.raft)) {
    const absent = half.flatMap((voter) => {
      const why = explainAbsence(node, voter, linksDown) ?? explainReplacement(group.raft, voter);
      return why === null ? [] : [`store ${voter.store} of node ${voter.id} (${why})`];
    });
    for (const one of absent) missing.add(one);
    const wanted = majorityOf(half.length) - (half.length - absent.length);
    if (wanted > 0) remedies.push(remedyOf(absent, wanted));
  }
  if (remedies.length > 0) {
    const first = cause === null ? '' : `${cause}. Also `;
    return `QUORUM_LOST: ${first}${remedies.join('. Also ')}; no tool can recover data that only they hold`;
  }
  const without = missing.size === 0 ? '' : `; missing: ${[...missing].join(', ')}`;
  return `NO_LEADER: ${cause ?? 'an election is under way'}${without}`;
}

const remedyOf = (absent: readonly string[], wanted: number): string =>
  `missing: ${absent.join(', ')}. ` +
  `Start ${wanted === 1 ? 'one' : wanted} of these on its original directory to restore the quorum`;

/** A replacement store no longer announces itself, so this looks for it in the configuration. */
function explainReplacement(raft: RaftState, { id, store }: Member): string | null {
  const { voters, outgoing, learners } = currentConfiguration(raft);
  const newest = [...outgoing, ...voters, ...learners].findLast((member) => member.id === id);
  return newest?.store === store ? null : 'the node runs with a replacement store';
}

/** Null: as far as we know the store is there. */
function explainAbsence(
  { formation, config, self, now }: HealthFacts,
  { id, store }: Member,
  linksDown: readonly NodeId[],
): string | null {
  if (id === config.id) return store === self?.store ? null : 'this node has another store';
  if (linksDown.includes(id)) return 'not connected';
  const heard = formation?.heard.get(id);
  if (heard === undefined || heard.member.store === store) return null;
  // Members do not announce themselves, so an old announcement may name a store that is gone.
  if (now - heard.at > STALE_ANNOUNCEMENTS * config.announceMs) return null;
  return heard.status.isEmpty
    ? 'the node runs with an empty one'
    : 'the node runs with another store';
}

function quorum(node: HealthFacts, now: number): Verdict {
  const boundMs = QUIET_TIMEOUTS_MAX * node.config.electionTimeoutMs;
  const group = catalogOf(node);
  if (group === null) return { isGood: false, detail: 'no group yet' };
  if (group.raft.leader === NOBODY) {
    return { isGood: false, detail: leaderlessText(node, group, now) };
  }
  const ms = quietMs(group, now);
  return { isGood: ms <= boundMs, detail: `heard ${Math.floor(ms)} ms ago` };
}

/** Raft knows when it last heard another leader. The node also knows when it led itself. */
function leaderlessText({ leaderContactAt }: HealthFacts, { raft }: Group, now: number): string {
  const at = Math.max(leaderContactAt ?? 0, raft.lastLeaderContact);
  if (at === 0) return 'no leader since this node started';
  return `no leader for ${Math.floor(Math.max(0, now - at))} ms`;
}

/** The time since a leader heard from a quorum, or a follower from its leader. */
function quietMs({ raft }: Group, now: number): number {
  const { leading } = raft;
  if (leading === null) return Math.max(0, now - raft.lastLeaderContact);
  const { voters } = currentConfiguration(raft);
  const contacts = voters.map(({ id, store }) => {
    if (id === raft.config.self.id) return now;
    const known = leading.progress.find(({ member }) => member.id === id && member.store === store);
    return known?.lastContact ?? 0;
  });
  contacts.sort((left, right) => right - left);
  return Math.max(0, now - (contacts[Math.floor(voters.length / 2)] ?? now));
}

function applied(node: HealthFacts, { now, lastAppliedAt }: Surroundings): Verdict {
  const boundMs = QUIET_TIMEOUTS_MAX * node.config.electionTimeoutMs;
  let lag = 0;
  const hasLeader = (catalogOf(node)?.raft.leader ?? NOBODY) !== NOBODY;
  let isLate = hasLeader && node.connections.outage.isStarting;
  const groups = [catalogOf(node) ?? [], followingReplicas(node)].flat();
  for (const { raft, store, freshness, rebuild } of groups) {
    isLate ||= rebuild?.isCatchUp === true;
    lag = Math.max(lag, raft.commitIndex - store.appliedIndex);
    // A leader that still replays its log serves nothing, however few entries are left.
    const noopIndex = raft.leading?.noopIndex ?? store.appliedIndex;
    isLate ||= store.appliedIndex < Math.min(noopIndex, raft.commitIndex);
    // Until its first entry is committed, its commit index does not show how much it must replay.
    if (store.appliedIndex < noopIndex)
      isLate ||= bytesBetween(raft.log, store.appliedIndex, noopIndex) > REPLAY_BYTES_MAX;
    const { index, since } = freshness.goal;
    if (raft.leading !== null || index <= store.appliedIndex) continue;
    lag = Math.max(lag, index - store.appliedIndex);
    isLate ||= since === null || now - since > boundMs;
  }
  const last =
    lastAppliedAt === null ? 'nothing yet' : `last ${Math.floor(now - lastAppliedAt)} ms ago`;
  const isGood = lag <= APPLY_LAG_MAX && !isLate;
  return { isGood, detail: `${lag} entries behind, ${last}` };
}

/** Low space passes, because reads and deletes still work. With no space the log stalls. */
function diskSpace(node: HealthFacts): Verdict {
  const { level, freeBytes } = node.space;
  const behind = level === 'exhausted' ? '. The node takes no entries until it has room' : '';
  const detail =
    level === 'ample' ? level : `DISK_FULL: ${level}: ${freeBytes} bytes are free${behind}`;
  return { isGood: level !== 'exhausted', detail };
}

/** Other nodes serve a group whose state is lost or wrong, until a leader's snapshot arrives. */
export function stateCheck(node: HealthFacts): Verdict {
  const faults = node.groups.flatMap(({ id, rebuild, hashes, store }) => {
    // The replica is being filled, because it has returned after a drop or is far behind.
    if (rebuild?.code === 'UNAVAILABLE') return [];
    if (rebuild !== null) return [`${rebuild.code}: group ${id}: ${rebuild.detail}`];
    if (store.slab.cold.awaited?.isOverdue === true) {
      const entry = `entry ${id}:${store.appliedIndex + 1}`;
      const advice =
        'Start any member that is down, or follow docs/operate/runbooks.md#a-value-is-damaged';
      return [`VALUE_DAMAGED: ${entry} waits for a value that no member has supplied. ${advice}`];
    }
    if (hashes.tiedIndex === 0) return [];
    return [`STATE_DIVERGED: group ${id}: no majority at index ${hashes.tiedIndex}`];
  });
  const detail = faults.length === 0 ? 'sound' : faults.join('; ');
  return { isGood: faults.length === 0, detail };
}

/** Always passes: an idle log has nothing to sync, and a failed sync stops the node. */
function synced({ now, lastSyncedAt }: Surroundings): Verdict {
  const detail =
    lastSyncedAt === null
      ? 'nothing synced yet'
      : `synced ${Math.floor(now - lastSyncedAt)} ms ago`;
  return { isGood: true, detail };
}

/** Always passes: the other node may be the misconfigured one. */
function cluster(node: HealthFacts, { links }: Surroundings): Verdict {
  return { isGood: true, detail: foreignText(node, links) ?? 'no peer of another cluster' };
}

/**
 * Passes if this node reaches a quorum. Otherwise it can follow, but cannot vote or acknowledge,
 * and an operator who stops the next node would take the cluster down. For the same reason,
 * a node that has just started must first be connected with every live peer, in both directions.
 */
function peers(node: HealthFacts, around: Surroundings): Verdict {
  const { config } = node;
  const { linksDown } = around;
  const isHeardBy = ({ id }: Member): boolean =>
    id === config.id || (node.roster.ids.includes(id) && !linksDown.includes(id));
  const group = catalogOf(node);
  const isGood = group === null || hasQuorum(currentConfiguration(group.raft), isHeardBy);
  const unlisted = unlistedMembers(node);
  const gaps = [
    ...(linksDown.length === 0 ? [] : [`not connected: ${listOf(linksDown)}`]),
    ...(unlisted.length === 0
      ? []
      : [
          `no address of ${listOf(unlisted)}; list all members in --peers, or a live one in --join`,
        ]),
  ];
  const down = gaps.join('; ') || 'all connected';
  const fault = isGood
    ? explainAwaited(node, around)
    : `${down}; this node cannot reach a majority of the voters`;
  return { isGood: fault === null, detail: fault ?? down };
}

/**
 * Null: no live peer is awaited. The kernel of a frozen peer still accepts connections, so gossip
 * must declare it dead. A suspicion is not enough: a peer that cannot reach us causes those too.
 */
function explainAwaited({ swim }: HealthFacts, around: Surroundings): string | null {
  const waits = around.diagnosis.awaited
    .filter((id) => isLive(swim?.members.get(id)?.state ?? 'dead'))
    .map((id) =>
      around.linksDown.includes(id)
        ? `this node has not reached node ${id} yet`
        : `node ${id} has not reached this node yet`,
    );
  if (waits.length === 0) return null;
  return `${waits.join(', ')}; a cached DNS record may be old. If this lasts, check --peers and firewalls`;
}

/** An unreachable node is not ready. A node without gossip or HTTP is. */
function helpers({ helpers: all }: Surroundings): Verdict {
  const out = all.filter(({ state }) => state !== 'running');
  const words = out.map(({ name, state, lastFailure }) =>
    lastFailure === null ? `${name} is ${state}` : `${name} is ${state}: ${lastFailure}`,
  );
  const detail = words.length === 0 ? 'all running' : words.join('; ');
  return { isGood: !out.some(({ isVital }) => isVital), detail };
}
