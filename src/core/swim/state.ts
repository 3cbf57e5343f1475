/**
 * Types and initial state for SWIM (Das, Gupta, Motivala: "SWIM: Scalable Weakly-consistent
 * Infection-style Process Group Membership Protocol", 2002) and Lifeguard (Dadgar, Phillips,
 * Currey: "Lifeguard: Local Health Awareness for More Accurate Failure Detection", 2018).
 *
 * 1. Each member has a record {id, state, incarnation, address}. Only the member itself raises its
 *    incarnation. The others relay it.
 * 2. `members` has the other members. Our own record is `incarnation`, `left` and the configured
 *    address. No message writes it directly (rumour.ts refutes instead).
 * 3. All times are whole milliseconds on the driver's monotonic clock. Timers expire only on a
 *    tick, never on a datagram.
 *
 * SWIM is for health and discovery. No Raft decision may depend on this state.
 */
import { assert } from '../../base/assert.ts';
import { newPrng, nextWord, type Prng, shuffle } from '../../base/prng.ts';
import { type ClusterId, NOBODY, type NodeId } from '../../base/units.ts';

export type MemberState = 'alive' | 'suspect' | 'dead' | 'left';

/** A claim about one member, as sent on the wire. */
export interface Update {
  readonly id: NodeId;
  readonly state: MemberState;
  readonly incarnation: number;
  /** host:gossip-port, printable ASCII. */
  readonly address: string;
  /** For `suspect`, the member whose probe failed; else 0 (NOBODY). */
  readonly accuser: NodeId;
}

/** Our record of another member. */
export interface Member {
  readonly id: NodeId;
  address: string;
  state: MemberState;
  /** 0: known only from a list of addresses, never heard of through gossip. */
  incarnation: number;
  /** When the record last changed. */
  sinceMs: number;
  /** The period by whose end a live member must have been probed again (check.ts). */
  probeByPeriod: number;
}

/** A suspicion timer. It takes effect only if the suspicion is still current when it expires. */
export interface Suspicion {
  readonly incarnation: number;
  /** Like the deadline, postponed by the length of any local stall. */
  armedAtMs: number;
  deadlineMs: number;
  /** The timeout once all required confirmations have arrived. */
  readonly timeoutMsMin: number;
  readonly confirmationsWanted: number;
  /** Distinct accusers: first the one that started the timer, then those that confirmed. */
  readonly accusers: NodeId[];
}

/** The probe of the current period. */
export interface Probe {
  readonly target: NodeId;
  readonly sequence: number;
  /** The target's incarnation when the ping was sent. A suspicion will carry it. */
  readonly incarnation: number;
  readonly startedAtMs: number;
  /** When helpers are asked; null once they have been. */
  helpersAtMs: number | null;
  helpersAsked: number;
  /** Helpers that have not sent a nack yet. */
  readonly silentHelpers: NodeId[];
}

/** A ping sent on behalf of another member. */
export interface Relay {
  readonly subject: NodeId;
  readonly requester: NodeId;
  readonly requesterAddress: string;
  readonly requesterSequence: number;
  readonly bornPeriod: number;
  /** When to send the requester a nack; null once sent. */
  nackAtMs: number | null;
}

/** A queued broadcast about `id`. The record itself is read when the datagram is built. */
export interface Broadcast {
  readonly id: NodeId;
  /** Higher is newer. */
  readonly order: number;
  transmissions: number;
}

export interface Peer {
  readonly id: NodeId;
  readonly address: string;
}

export interface SwimConfig {
  readonly id: NodeId;
  readonly address: string;
  readonly clusterId: ClusterId;
  /**
   * Peers to contact first, and again whenever they are not in the table. May include this node.
   */
  readonly peers: readonly Peer[];
  readonly seed: readonly number[];
  readonly probePeriodMs: number;
  /** Timeout of a direct ping, after which helpers are asked. */
  readonly probeTimeoutMs: number;
  /** How many helpers: the paper's k. */
  readonly helpersMax: number;
  /** The minimum suspicion timeout, in periods per bit of the cluster size. */
  readonly suspicionMultiplier: number;
  /** Multiplies the timeout of an unconfirmed suspicion. At 1, confirmations have no effect. */
  readonly suspicionStretch: number;
  /** The number of confirmations that reduces the timeout to its minimum. */
  readonly confirmationsMax: number;
  /** The worst local health score. At 0, timeouts never grow. */
  readonly healthMax: number;
  readonly gossipMultiplier: number;
  /** Periods between full syncs with a random live member. */
  readonly syncEveryPeriods: number;
  /** Periods between sync attempts with a random unreachable member. */
  readonly reachEveryPeriods: number;
  /** How long a dead member's id stays bound to its address. */
  readonly reclaimAfterMs: number;
  /** How long the record of a dead or left member is kept as a tombstone. */
  readonly forgetAfterMs: number;
  /** Limit on `members`, the broadcast queue and the address book. */
  readonly membersMax: number;
  readonly datagramBytesMax: number;
}

/** Default tuning. */
export const SWIM_DEFAULTS = {
  probePeriodMs: 1000,
  probeTimeoutMs: 300,
  helpersMax: 3,
  suspicionMultiplier: 4,
  suspicionStretch: 6,
  confirmationsMax: 3,
  healthMax: 7,
  gossipMultiplier: 4,
  syncEveryPeriods: 30,
  reachEveryPeriods: 5,
  reclaimAfterMs: 30_000,
  forgetAfterMs: 24 * 3600 * 1000,
  membersMax: 512,
  datagramBytesMax: 1400,
} as const;

/** A member's first incarnation. Any record from the member itself outranks incarnation 0. */
export const FIRST_INCARNATION = 1;
export const RELAYS_MAX = 64;
/** Limited by the logarithm table in suspicion.ts. */
export const CONFIRMATIONS_LIMIT = 7;
export const HEALTH_LIMIT = 7;

export interface SwimCounters {
  malformed: number;
  foreignCluster: number;
  misaddressed: number;
  addressConflicts: number;
  tableFull: number;
  relaysFull: number;
  refutations: number;
  failedProbes: number;
  nacks: number;
  confirmations: number;
}

export interface SwimState {
  readonly config: SwimConfig;
  readonly prng: Prng;
  /** The clock of the last tick; null before the first one. */
  tickedAtMs: number | null;
  period: number;
  periodEndsAtMs: number;
  incarnation: number;
  left: boolean;
  /** The local health score: 0 is healthy, `healthMax` is worst (health.ts). */
  health: number;
  /** Remaining periods in which a member that left announces it. */
  leavePeriodsLeft: number;
  /** Whether a table has arrived since the last join. */
  joined: boolean;
  readonly members: Map<NodeId, Member>;
  /** The address book. These peers are contacted while they are dead or not in the table. */
  readonly peers: Map<NodeId, string>;
  /** Only `peers` can be members, and an id is bound to no address (members.ts, rule 5). */
  isClosed: boolean;
  /** The round: every live member once, in random order; `cursor` is the next. */
  readonly round: NodeId[];
  cursor: number;
  sequence: number;
  probe: Probe | null;
  readonly relays: Map<number, Relay>;
  readonly suspicions: Map<NodeId, Suspicion>;
  readonly broadcasts: Map<NodeId, Broadcast>;
  broadcastOrder: number;
  readonly counters: SwimCounters;
}

export type SwimEvent =
  | { readonly kind: 'tick' }
  | { readonly kind: 'datagram'; readonly bytes: Uint8Array }
  /** The local network refused to send to `peer`. */
  | { readonly kind: 'send-failed'; readonly peer: NodeId }
  /** Announces a leave. After the announcements the machine needs no more ticks. */
  | { readonly kind: 'leave' }
  /** From now on the members are exactly these. */
  | { readonly kind: 'members'; readonly peers: readonly Peer[] }
  /** Adds addresses to contact. A member that left rejoins. */
  | { readonly kind: 'join'; readonly peers: readonly Peer[] };

export interface Datagram {
  readonly target: NodeId;
  readonly address: string;
  readonly bytes: Uint8Array;
}

/** A change to a record, including our own. `forgotten`: its tombstone expired. */
export interface Change {
  readonly id: NodeId;
  readonly state: MemberState | 'forgotten';
  readonly incarnation: number;
  readonly address: string;
}

export interface SwimOut {
  readonly datagrams: Datagram[];
  readonly changes: Change[];
}

export const changeOf = ({ id, state, incarnation, address }: Update): Change => ({
  id,
  state,
  incarnation,
  address,
});

export const newSwimOut = (): SwimOut => ({ datagrams: [], changes: [] });

/** Whether a member in this state is probed and counted. */
export const isLive = (state: MemberState): boolean => state === 'alive' || state === 'suspect';

/** Live members, including this one: the n in every bound. */
export const liveCount = (state: SwimState): number => state.round.length + 1;

/**
 * The record that we send about a member. It can name only one accuser, so transmissions rotate
 * through them, newest first.
 */
export function recordOf(state: SwimState, member: Member, transmissions: number): Update {
  const { id, incarnation, address } = member;
  const record = { id, state: member.state, incarnation, address };
  if (member.state !== 'suspect') return { ...record, accuser: NOBODY };
  const suspicion = state.suspicions.get(id);
  assert(suspicion !== undefined, 'swim-completeness', 'a suspect without an accuser');
  const { accusers } = suspicion;
  const place = accusers.length - 1 - (transmissions % accusers.length);
  return { ...record, accuser: accusers[place]! };
}

/** Our own record, which starts every datagram. */
export function ownRecord(state: SwimState): Update {
  return {
    id: state.config.id,
    state: state.left ? 'left' : 'alive',
    incarnation: state.incarnation,
    address: state.config.address,
    accuser: NOBODY,
  };
}

export function initSwim(config: SwimConfig): SwimState {
  assertConfig(config);
  const prng = newPrng(config.seed);
  const peers = config.peers.filter((peer) => peer.id !== config.id);
  const round = peers.map((peer) => peer.id);
  shuffle(prng, round);
  const state: SwimState = {
    config,
    prng,
    tickedAtMs: null,
    period: 0,
    periodEndsAtMs: 0,
    incarnation: FIRST_INCARNATION,
    left: false,
    health: 0,
    leavePeriodsLeft: 0,
    joined: false,
    members: new Map(),
    peers: new Map(peers.map((peer) => [peer.id, peer.address])),
    isClosed: false,
    round,
    cursor: 0,
    // Random, so that a reply to an earlier process run is not mistaken for one to this run.
    sequence: nextWord(prng),
    probe: null,
    relays: new Map(),
    suspicions: new Map(),
    broadcasts: new Map(),
    broadcastOrder: 0,
    counters: {
      malformed: 0,
      foreignCluster: 0,
      misaddressed: 0,
      addressConflicts: 0,
      tableFull: 0,
      relaysFull: 0,
      refutations: 0,
      failedProbes: 0,
      nacks: 0,
      confirmations: 0,
    },
  };
  for (const peer of peers) state.members.set(peer.id, assumedAlive(peer, peers.length));
  return state;
}

/**
 * A configured peer is assumed alive until a probe fails. Its first message replaces this record.
 */
function assumedAlive(peer: Peer, peerCount: number): Member {
  return {
    id: peer.id,
    address: peer.address,
    state: 'alive',
    incarnation: 0,
    sinceMs: 0,
    probeByPeriod: 2 * (peerCount + 1),
  };
}

/** Two records of the longest address fit beside the sender's own. */
export const DATAGRAM_BYTES_MIN = 896;
export const DATAGRAM_BYTES_LIMIT = 65_504;

function assertConfig(config: SwimConfig): void {
  const ids = new Set(config.peers.map((peer) => peer.id));
  assert(ids.size === config.peers.length, 'internal', 'a peer is listed twice');
  assert(ids.size <= config.membersMax, 'swim-bounds', 'more peers than members allowed');
  assert(config.id >= 1 && config.id <= 0xffff, 'internal', 'node id out of range');
  // An indirect probe needs two round trips after the direct one times out.
  assert(config.probePeriodMs >= 3 * config.probeTimeoutMs, 'internal', 'period below 3 timeouts');
  assert(config.probeTimeoutMs >= 1 && config.suspicionMultiplier >= 1, 'internal', 'bad timing');
  assertLifeguard(config);
  assert(config.gossipMultiplier >= 1 && config.helpersMax >= 1, 'internal', 'bad fan-out');
  assert(config.syncEveryPeriods >= 1 && config.reachEveryPeriods >= 1, 'internal', 'bad pace');
  assert(config.membersMax >= 1 && config.membersMax <= 0xfffe, 'internal', 'bad members bound');
  assert(config.datagramBytesMax >= DATAGRAM_BYTES_MIN, 'internal', 'datagrams too small');
  assert(config.datagramBytesMax <= DATAGRAM_BYTES_LIMIT, 'internal', 'datagrams too large');
}

function assertLifeguard({ suspicionStretch, confirmationsMax, healthMax }: SwimConfig): void {
  assert(Number.isInteger(suspicionStretch), 'internal', 'the stretch is not an integer');
  assert(suspicionStretch >= 1, 'internal', 'bad stretch');
  const isTabled = confirmationsMax >= 1 && confirmationsMax <= CONFIRMATIONS_LIMIT;
  assert(isTabled, 'internal', 'confirmations out of range');
  assert(healthMax >= 0 && healthMax <= HEALTH_LIMIT, 'internal', 'health out of range');
}
