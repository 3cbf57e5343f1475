/**
 * What a healed cluster owes to whoever runs it, tried one failure at a time on a network that is
 * quick and even (liveness):
 *
 * 1. Left alone, it keeps its leaders and their terms. Whichever node is asked, everything is served.
 * 2. A node that was cut off for a while comes back without deposing anybody (§9.6).
 * 3. A leader that is cut off is replaced within a bound, and follows when it is back.
 * 4. What goes wrong in one node is found and healed (trials.ts).
 * 5. Requests that are passed on may be lost on their way, and so may the answers: all is served.
 * 6. A leader that is asked to stop has an heir at once, though another node is gone (§3.10).
 * 7. Everybody can be given a vote (seating.ts).
 * 8. Memory is moved together, and each node can take a snapshot (thinning.ts).
 * 9. A frame that is lost is made up for, though nothing else comes after it (losses.ts).
 * 10. Nodes know of each other who is up (acquaintance.ts).
 * 11. It can be made unsafe, and durable again (loosening.ts).
 * 12. Snapshots rot, and are not missed (rotting.ts).
 * 13. A node that is asked one thing at a time serves it (alone.ts).
 * 14. Stale answers are no older than they say (ages.ts).
 * 15. Who is short of room stops neither the others nor whoever makes room (shortage.ts).
 * 16. A store that is brought up in the place of a lost one gets there, whatever comes between (succession.ts).
 * 17. Whoever asks for more than there is gets what there is (greed.ts), and nothing comes of nonsense
 *     (nonsense.ts).
 * 18. Where that one was not lost after all, it is the new one that goes (remounting.ts).
 * 19. Nothing comes of frames that are damaged on their way (garbling.ts).
 * 20. Its terms may be as many as there are numbers (ageing.ts).
 * 21. A large request that comes no further makes room for those that do (crowding.ts).
 * 22. Who was shown a write goes on seeing it, whoever it waited with (company.ts).
 * 23. Wishes for members that cannot be change nothing (misleading.ts).
 * 24. A leader that stood still for a moment finds its mail, and keeps its office (dozing.ts).
 * 25. Who stops answers until its clients know (parting.ts).
 * 26. What a leader has given up does not keep it from work when it leads again (tailing.ts).
 * 27. Nor does an entry that is stuck keep anybody from reading for good (sticking.ts).
 *
 * Spans are counted in election timeouts, the longest ones that a node draws being two.
 */
import type { NodeId } from '../../src/base/units.ts';
import { currentConfiguration } from '../../src/core/raft/state.ts';
import type { Member } from '../../src/core/types.ts';
import { isQuorum } from '../check/online/quorum.ts';
import type { Stream } from '../world/streams.ts';
import { Burst } from './bursts.ts';
import type { Cluster } from './cluster.ts';
import { hasConverged } from './liveness.ts';
import { ordealsOf } from './ordeals.ts';
import { newestLeader } from './seats.ts';
import { type TrialOptions, Trials } from './trials.ts';

/** Nobody changes anything. */
const IDLE_TIMEOUTS = 3;
/** Long enough to campaign twice over, and then to be heard of. */
const CUT_TIMEOUTS = 5;
const BACK_TIMEOUTS = 2;
/** Whoever is gone so long is not taken for an heir. */
const GONE_TIMEOUTS = 2;
/** Requests are passed on within moments, and answered soon. */
const FORWARD_LOOK_US = 100;
const FORWARD_LOOKS_MAX = 2_000;
/** A node that took its clock for wrong waits for ten; then some rounds of an election. */
const ELECTION_TIMEOUTS_MAX = 30;
/** What was sent over a slow network has arrived. */
const SETTLE_MS = 1_000;
const DUE_MS_MAX = 20_000;
/** A snapshot for each node, in the smallest chunks, one after another. */
const SENDS_MS_MAX = 120_000;
const LOOK_MS = 20;
/** A slow disk, one entry an append, and a hundred requests that wait for each other. */
const SERVE_MS = 60_000;

interface Office {
  readonly group: number;
  readonly leader: NodeId;
  readonly term: number;
}

/** Of a group, wherever it has come furthest. */
interface Log {
  readonly commitIndex: number;
  /** The last entry whose writers were told that nobody knows. */
  readonly givenUp: number;
}

/** When a node was called. */
interface Before {
  readonly evicted: number;
  readonly logs: readonly Log[];
}

/** What writes are told that have waited for too long, and reads beside them. */
const TOO_LATE: ReadonlySet<string> = new Set(['UNCERTAIN', 'UNAVAILABLE', 'NO_LEADER']);

export class Drill {
  readonly #cluster: Cluster;
  readonly #stream: Stream;
  readonly #isOver: () => boolean;
  readonly #trials: Trials;

  constructor(options: TrialOptions) {
    this.#cluster = options.cluster;
    this.#stream = options.stream;
    this.#isOver = options.isOver;
    this.#trials = new Trials(options);
  }

  /** What went wrong, or null. To be called on a cluster that has converged. */
  run(): string | null {
    this.#cluster.world.steady();
    this.#pass(SETTLE_MS);
    const complaint = this.#converge() ?? this.#leaveAlone() ?? this.#serve();
    if (complaint !== null) return complaint;
    const isCut =
      this.#cluster.config.nodes < 3 ? null : (this.#cutFollower() ?? this.#cutLeader());
    const isHealed = isCut ?? this.#trials.run() ?? this.#converge();
    // Whoever was started again last hears of its leaders.
    this.#pass(SETTLE_MS);
    const isServed = isHealed ?? this.#loseForwarded() ?? this.#converge();
    return isServed ?? this.#stopLeader() ?? this.#converge() ?? this.#endure();
  }

  #timeouts(count: number): number {
    return count * this.#cluster.config.node.electionTimeoutMs;
  }

  #pass(spanMs: number): void {
    const { scheduler } = this.#cluster.world;
    scheduler.runUntil(scheduler.nowUs() + spanMs * 1_000);
  }

  /** Whether it came true within the bound of an election. */
  #await(isTrue: () => boolean, moreMs = 0): boolean {
    const { world } = this.#cluster;
    const end = world.elapsedMs() + this.#timeouts(ELECTION_TIMEOUTS_MAX) + moreMs;
    while (!isTrue()) {
      if (this.#isOver()) return true;
      if (world.elapsedMs() >= end) return false;
      this.#pass(LOOK_MS);
    }
    return true;
  }

  #converge(): string | null {
    const hasCome = (): boolean => hasConverged(this.#cluster, this.#cluster.world.nodes);
    // Where log time goes on after a minute's pause, hundreds of keys may end one after the other.
    const isDone =
      this.#await(hasCome, DUE_MS_MAX) || (this.#isSending() && this.#await(hasCome, SENDS_MS_MAX));
    return isDone ? null : 'a healed cluster does not come to rest';
  }

  #isSending(): boolean {
    const groups = this.#cluster.running().flatMap(({ state }) => state.groups);
    return groups.some(({ files }) => files.transfers.some(({ file }) => file !== null));
  }

  #offices(): Office[] {
    const { groupCount } = this.#cluster.config.node.settings;
    return Array.from({ length: groupCount }, (_, group) => group).flatMap((group) => {
      const raft = newestLeader(this.#cluster, group);
      return raft === null ? [] : { group, leader: raft.config.self.id, term: raft.currentTerm };
    });
  }

  /** The first office of `before` that somebody else has now, or in another term. */
  #lost(before: readonly Office[]): Office | undefined {
    const now = this.#offices();
    return before.find(
      ({ group, leader, term }) =>
        !now.some((next) => next.group === group && next.leader === leader && next.term === term),
    );
  }

  #leaveAlone(): string | null {
    const before = this.#offices();
    this.#pass(this.#timeouts(IDLE_TIMEOUTS));
    const lost = this.#lost(before);
    if (lost === undefined || this.#isOver()) return null;
    return `group ${lost.group} lost its leader of term ${lost.term} though nothing happened`;
  }

  #evictedBy(node: NodeId): number {
    return this.#cluster.node(node)?.state.connections.evicted ?? 0;
  }

  /** What a follower is asked goes to the leader and back. */
  #serve(): string | null {
    for (const node of this.#cluster.world.nodes) {
      const complaint = this.#call(node, this.#stream, `calm${node}`)();
      if (complaint !== null) return complaint;
    }
    return null;
  }

  #logs(): Log[] {
    const { groupCount } = this.#cluster.config.node.settings;
    const running = this.#cluster.running();
    return Array.from({ length: groupCount }, (_, group) => {
      const led = running.flatMap(({ state }) => state.groups.filter((it) => it.id === group));
      return {
        commitIndex: Math.max(0, ...led.map(({ raft }) => raft.commitIndex)),
        givenUp: Math.max(0, ...led.map(({ givenUp }) => givenUp?.index ?? 0)),
      };
    });
  }

  /** Whether a log went on all the while, and had more to write than anybody has patience. */
  #wasBusy(before: readonly Log[]): boolean {
    return this.#logs().some(({ commitIndex, givenUp }, group) => {
      return commitIndex > before[group]!.commitIndex && givenUp > before[group]!.givenUp;
    });
  }

  #awaitAnswers(burst: Burst, node: NodeId, before: Before): string | null {
    for (let ms = 0; ms < SERVE_MS && !burst.isOver() && !this.#isOver(); ms += LOOK_MS) {
      this.#pass(LOOK_MS);
    }
    burst.hangUp();
    // It may have asked for more than a node may owe.
    if (this.#isOver() || this.#evictedBy(node) > before.evicted) return null;
    if (!burst.isAnswered()) return `node ${node} leaves requests without an answer`;
    if (TOO_LATE.has(burst.refusal ?? '') && this.#wasBusy(before.logs)) return null;
    return burst.refusal === null ? null : `node ${node} is healthy, and says ${burst.refusal}`;
  }

  #call(node: NodeId, stream: Stream, name: string): () => string | null {
    const burst = new Burst(stream, name, node);
    const before = { evicted: this.#evictedBy(node), logs: this.#logs() };
    burst.connection = this.#cluster.world.net.connect(node, 'calm', burst);
    return () => this.#awaitAnswers(burst, node, before);
  }

  /**
   * What a node passes on is lost, or the answers are, for less than anybody's patience. It asks again:
   * what it was asked first is done first, and once.
   */
  #loseForwarded(): string | null {
    const { net, nodes, scheduler } = this.#cluster.world;
    const stream = this.#stream.fork();
    const leader = this.#offices()[0]!.leader;
    const others = nodes.filter((other) => other !== leader);
    const node = stream.pick(nodes.length > 1 ? others : nodes);
    const isAnswer = stream.permille(500);
    const groups = this.#cluster.node(node)?.state.groups ?? [];
    const isWaiting = (): boolean =>
      groups.some((group) => (group.stream?.outstanding.length ?? 0) > 0);
    if (!isAnswer) net.cut(node, leader, true);
    const first = this.#call(node, stream, 'lost');
    for (let looks = 0; looks < FORWARD_LOOKS_MAX && !isWaiting(); looks++) {
      scheduler.runUntil(scheduler.nowUs() + FORWARD_LOOK_US);
    }
    if (isAnswer) {
      net.cut(leader, node, true);
      this.#pass(this.#timeouts(1) / 2);
    }
    net.heal();
    const second = this.#call(node, stream, 'next');
    return first() ?? second();
  }

  #endure(): string | null {
    const { world } = this.#cluster;
    for (const [name, ordeal] of ordealsOf(this.#cluster.config)) {
      const stream = world.streams.stream(name);
      const options = { cluster: this.#cluster, stream, isOver: this.#isOver };
      const complaint = ordeal(options) ?? this.#converge();
      if (complaint !== null) return complaint;
    }
    return null;
  }

  #isDispensable(node: NodeId, group: number): boolean {
    return this.#areDispensable([node], group);
  }

  /** Whether the others can decide without `nodes`; a store that was lost may still be a voter. */
  #areDispensable(nodes: readonly NodeId[], group: number): boolean {
    const leader = newestLeader(this.#cluster, group);
    const { stores } = this.#cluster;
    const isThere = ({ id, store }: Member): boolean =>
      !nodes.includes(id) && stores.get(id) === store;
    return leader !== null && isQuorum(currentConfiguration(leader), isThere);
  }

  #cutFollower(): string | null {
    const { world } = this.#cluster;
    const offices = this.#offices();
    const node = this.#stream.pick(world.nodes.filter((id) => id !== offices[0]!.leader));
    const others = offices.filter(
      ({ group, leader }) => leader !== node && this.#isDispensable(node, group),
    );
    world.net.isolate(node);
    this.#pass(this.#timeouts(CUT_TIMEOUTS));
    world.net.heal();
    this.#pass(this.#timeouts(BACK_TIMEOUTS));
    const lost = this.#lost(others);
    if (lost === undefined || this.#isOver()) return this.#converge();
    return `group ${lost.group} lost its leader of term ${lost.term} when node ${node} came back`;
  }

  #cutLeader(): string | null {
    const { world } = this.#cluster;
    const offices = this.#offices();
    const node = offices[0]!.leader;
    const vacant = offices.filter(
      ({ group, leader }) => leader === node && this.#isDispensable(node, group),
    );
    world.net.isolate(node);
    const isFilled = this.#await(() => {
      const now = this.#offices();
      return vacant.every(({ group, term }) =>
        now.some((next) => next.group === group && next.leader !== node && next.term > term),
      );
    });
    world.net.heal();
    return isFilled ? this.#converge() : `nobody follows node ${node}, which is cut off`;
  }

  /** Whether somebody else votes, and is there; the others decide without `gone`. */
  #hasHeir(leader: NodeId, gone: NodeId, group: number): boolean {
    const raft = newestLeader(this.#cluster, group);
    const voters = raft === null ? [] : currentConfiguration(raft).voters;
    return (
      this.#isDispensable(gone, group) && voters.some(({ id }) => id !== leader && id !== gone)
    );
  }

  /** Whoever was asked to stop has done so, and was started again. */
  #awaitBack(node: NodeId): string | null {
    const isBack = (): boolean => this.#cluster.node(node)?.state.stopping === null;
    return this.#await(isBack, DUE_MS_MAX) ? null : `node ${node} was asked to stop, and does not`;
  }

  #stopLeader(): string | null {
    const { world } = this.#cluster;
    if (world.nodes.length < 3) return null;
    const stream = this.#stream.fork();
    const { leader } = stream.pick(this.#offices());
    const gone = stream.pick(world.nodes.filter((node) => node !== leader));
    const offices = this.#offices().filter(
      ({ leader: own, group }) => own === leader && this.#hasHeir(leader, gone, group),
    );
    world.net.isolate(gone);
    this.#pass(this.#timeouts(GONE_TIMEOUTS));
    // Nobody is asked for what was lost meanwhile.
    const left = offices.filter((office) => this.#lost([office]) === undefined);
    const isDecided = new Set(
      left.map(({ group }) => group).filter((group) => this.#areDispensable([leader, gone], group)),
    );
    this.#cluster.admin(leader, { kind: 'stop' });
    this.#pass(this.#timeouts(1));
    const now = this.#offices();
    const kept = left.find(({ group }) => {
      const next = now.find((office) => office.group === group);
      return next === undefined ? isDecided.has(group) : next.leader === leader;
    });
    world.net.heal();
    if (kept === undefined || this.#isOver()) return this.#awaitBack(leader);
    return `node ${leader} stops, and node ${gone} is gone: nobody takes group ${kept.group} over`;
  }
}
