/**
 * The nemesis injects faults at random times: crashes, partitions, stalls, clock steps and operator
 * requests. Each kind draws from its own stream.
 *
 * 1. It never destroys what a quorum needs. It waits to wipe a store until all others are intact
 *    and up, and wipes no other until the cluster has replaced it. Old messages of the wiped store
 *    still arrive later.
 * 2. Every second fault hits a leader, because interrupted leaders expose the most bugs. `hunt`
 *    hits several leaders in a row.
 * 3. A crash waits briefly for the disk to be busy. Some crashes repeat, to interrupt recovery.
 */
import { type GroupId, groupId, type NodeId } from '../../src/base/units.ts';
import type { AdminRequest } from '../../src/node/contract.ts';
import type { NemesisConfig } from '../run/config.ts';
import type { NemesisFault, NemesisFaultKind, Schedule } from '../run/schedule.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';
import type { World } from '../world/world.ts';
import { firewall } from './firewall.ts';
import { type EclipseOptions, eclipse } from './isolated-leader.ts';
import { hunt, POLL_MS, POLLS_MAX } from './leader-failures.ts';
import { cutSome } from './partitions.ts';

const NEMESIS_EVENT = eventKind('nemesis');

export interface NemesisOptions {
  readonly world: World;
  readonly config: NemesisConfig;
  readonly groups: number;
  /** Sends an operator request to a running node. */
  readonly admin: (node: NodeId, request: AdminRequest) => void;
  /** Crashes `node` and empties its disk, unless the cluster would lose data. */
  readonly wipe: (node: NodeId) => boolean;
  /** Proposes other voters if that is safe now. `mayOverlap`: even during another change. */
  readonly reconfigure: (group: GroupId, stream: Stream, mayOverlap: boolean) => boolean;
  readonly changeMembers: (stream: Stream) => void;
  /** Damages durable data, as far as the atlas allows. */
  readonly decay: (stream: Stream) => void;
  /** Limits the memory of this node or of all. Returns the function that ends that. */
  readonly limitMemory: (node: NodeId, stream: Stream) => () => void;
  /** Copies the node's disk, and puts it back later if that is safe. */
  readonly setBack: (node: NodeId, stream: Stream) => void;
  /** Starts a client that reads from the node for `spanMs`. */
  readonly watch: (node: NodeId, spanMs: number, stream: Stream) => void;
  /** The group's leader, or null. */
  readonly leaderOf: (group: GroupId) => NodeId | null;
  readonly schedule: Schedule;
}

/** The interval and the number of polls while a crash waits for a busy disk. */
const BUSY_POLL_US = 300;
const BUSY_POLLS_MAX = 60;

/** The interval and the number of polls while a wipe waits until it is safe. */
const WIPE_POLL_MS = 30;
const WIPE_POLLS_MAX = 100;
/** This many messages of a wiped store arrive again, each within one of these delays. */
const LATE_MESSAGES_MAX = 40;
const LATE_MESSAGE_MS = [100, 2_000, 10_000, 20_000];
/** An undisturbed cluster forms within this time. */
const BOOTSTRAP_MS = 800;

/** With several groups, this share of the crashes lasts long enough for healing, one at a time. */
const OUTAGE_PERMILLE = 400;
const OUTAGE_MS = [6_000, 12_000, 25_000];

/** The share of pauses that suspend the whole machine. */
const SUSPENDED_PERMILLE = 300;
/** The share of the others that stop only the core, and not the reader. */
const STALLED_PERMILLE = 500;

export class Nemesis {
  readonly #options: NemesisOptions;
  readonly #ordinals = new Map<string, number>();
  readonly #promises: Stream;
  readonly #fullDisks = new Set<NodeId>();
  #promisesLeft = 0;
  #outageEndMs = 0;
  /** The injected faults, in order. */
  readonly strikes: NemesisFault[] = [];
  isOver = false;

  constructor(options: NemesisOptions) {
    this.#options = options;
    this.#promises = options.world.streams.stream('nemesis:promise');
  }

  start(): void {
    const { config } = this.#options;
    this.#every('crash', config.crashMs, (stream) => this.#crash(stream));
    this.#every('all-crash', config.allCrashMs, (stream) => this.#crashAll(stream));
    this.#every('hunt', config.huntMs, (stream) => this.#hunt(stream));
    this.#every('eclipse', config.eclipseMs, (stream) => eclipse(stream, this.#atLeader(stream)));
    this.#every('firewall', config.firewallMs, (stream) =>
      firewall(stream, this.#atLeader(stream)),
    );
    this.#every('standstill', config.standstillMs, (stream) => this.#pauseAll(stream));
    this.#every('pause', config.pauseMs, (stream) => this.#pause(stream));
    this.#every('partition', config.partitionMs, (stream) => this.#partition(stream));
    this.#every('clog', config.clogMs, (stream) => this.#clog(stream));
    this.#every('link-reset', config.linkResetMs, (stream) => this.#resetLink(stream));
    this.#every('connection-reset', config.connectionResetMs, (stream) => this.#reset(stream));
    this.#every('clock-step', config.clockStepMs, (stream) => this.#stepClock(stream));
    this.#every('slow-disk', config.slowDiskMs, (stream) => this.#slowDisk(stream));
    this.#every('wipe', config.wipeMs, (stream) => this.#wipe(stream));
    this.#every('full-disk', config.fullDiskMs, (stream) => this.#fillDisk(stream));
    this.#every('small-memory', config.smallMemoryMs, (stream) => {
      const lift = this.#options.limitMemory(this.#victim(stream), stream);
      this.#after(stream.between(config.healMs, config.healMs * 3), lift);
    });
    this.#every('decay', config.decayMs, (stream) => this.#options.decay(stream));
    this.#every('set-back', config.setBackMs, (stream) =>
      this.#options.setBack(this.#victim(stream), stream),
    );
    this.#every('transfer', config.transferMs, (stream) => this.#transfer(stream));
    this.#every('snapshot', config.snapshotMs, (stream) => this.#snapshot(stream));
    this.#every('reconfigure', config.reconfigureMs, (stream) => this.#reconfigure(stream));
    this.#every('member', config.memberMs, (stream) => this.#options.changeMembers(stream));
    this.#every('stop', config.stopMs, (stream) => this.#stop(stream));
    this.#crashEarly();
  }

  #every(kind: NemesisFaultKind, meanMs: number, inject: (stream: Stream) => void): void {
    if (meanMs === 0) return;
    const { world, config } = this.#options;
    const stream = world.streams.stream(`nemesis:${kind}`);
    const plan = (graceMs: number): void => {
      const delayUs = graceMs * 1_000 + stream.between(1, meanMs * 2_000);
      world.scheduler.after(delayUs, NEMESIS_EVENT, 0, () => {
        if (this.isOver) return;
        // Each fault has its own stream, so skipping one does not change the next ones.
        const own = stream.fork();
        if (this.happens(kind)) inject(own);
        plan(0);
      });
    };
    plan(config.graceMs);
  }

  /** Records the fault. False: the schedule skips it. */
  happens(kind: NemesisFaultKind): boolean {
    const { world, schedule } = this.#options;
    const ordinal = (this.#ordinals.get(kind) ?? 0) + 1;
    this.#ordinals.set(kind, ordinal);
    const name = `${kind} ${ordinal}`;
    if (schedule.strikes !== null && !schedule.strikes.includes(name)) return false;
    this.strikes.push({ name, kind, timeMs: world.elapsedMs() });
    return true;
  }

  #after(delayMs: number, act: () => void): void {
    const { scheduler } = this.#options.world;
    scheduler.after(delayMs * 1_000, NEMESIS_EVENT, 0, () => {
      if (!this.isOver) act();
    });
  }

  #node(stream: Stream): NodeId {
    return stream.pick(this.#options.world.nodes);
  }

  #group(stream: Stream): GroupId {
    return groupId(stream.below(this.#options.groups));
  }

  /** Picks a leader half of the time. Makes the same draws whether or not there is one. */
  #victim(stream: Stream): NodeId {
    const anyone = this.#node(stream);
    const leader = this.#options.leaderOf(this.#group(stream));
    return stream.permille(500) && leader !== null ? leader : anyone;
  }

  #crash(stream: Stream): void {
    const node = this.#victim(stream);
    const polls = stream.permille(800) ? BUSY_POLLS_MAX : 0;
    const { config, world } = this.#options;
    const inARow = stream.permille(200) && !config.hasOnlyOutages ? stream.between(1, 4) : 0;
    const crash = (): void => {
      if (this.isOver || (config.hasOnlyOutages && world.elapsedMs() < this.#outageEndMs)) return;
      this.#crashOne(node, stream, this.#drawOutage(stream));
      if (inARow > 0) this.#crashAgain(node, stream, inARow);
    };
    // No poll sees a sync inside a turn. So at a node that makes them, some crashes wait for the next.
    const disk = world.disk(node);
    if (disk.blocksUntilUs > 0 && stream.permille(500)) disk.duringWriteNow = crash;
    else this.#crashBusy(node, stream, polls, crash);
  }

  /** 0: an ordinary crash. */
  #drawOutage(stream: Stream): number {
    const { world, groups, config } = this.#options;
    const isPossible = groups > 1 && world.nodes.length > 3;
    if (!isPossible || world.elapsedMs() < this.#outageEndMs) return 0;
    const isLong = stream.permille(OUTAGE_PERMILLE) || config.hasOnlyOutages;
    const spanMs = isLong ? stream.pick(OUTAGE_MS) : 0;
    this.#outageEndMs = world.elapsedMs() + 2 * spanMs;
    return spanMs;
  }

  /** Crashes as soon as the disk is busy, or after `polls` polls. */
  #crashBusy(node: NodeId, stream: Stream, polls: number, crash: () => void): void {
    const { world } = this.#options;
    if (polls === 0 || world.disk(node).busy() > 0) {
      crash();
      return;
    }
    world.scheduler.after(BUSY_POLL_US, NEMESIS_EVENT, 0, () => {
      if (!this.isOver) this.#crashBusy(node, stream, polls - 1, crash);
    });
  }

  /** Crashes the node `left` more times, each soon after its restart and with a busy disk. */
  #crashAgain(node: NodeId, stream: Stream, left: number): void {
    const { world } = this.#options;
    const delayMsMax = stream.pick([1, 20, 200]);
    let pollsLeft = POLLS_MAX;
    const poll = (): void => {
      if (world.process(node).current() === null) {
        if (--pollsLeft > 0) this.#after(POLL_MS, poll);
        return;
      }
      this.#after(stream.between(1, delayMsMax), () =>
        this.#crashBusy(node, stream, BUSY_POLLS_MAX, () => {
          this.#crashOne(node, stream);
          if (left > 1) this.#crashAgain(node, stream, left - 1);
        }),
      );
    };
    poll();
  }

  /**
   * A node sends a vote or an acknowledgement, which must survive a power loss right now. One draw
   * picks the number of such messages until the next crash.
   */
  promised(node: NodeId): void {
    const { world, config } = this.#options;
    if (config.promisesPerCrash === 0 || this.isOver || --this.#promisesLeft > 0) return;
    const stream = this.#promises.fork();
    this.#promisesLeft = stream.between(1, config.promisesPerCrash * 2);
    if (!this.happens('promise-crash')) return;
    const process = world.process(node);
    world.scheduler.after(0, NEMESIS_EVENT, 0, () => {
      if (this.isOver || process.current() === null) return;
      process.crash('power');
      this.#after(stream.between(1, config.downMsMax), () => process.start());
    });
  }

  /** Crashes a node while the pieces of a request arrive. Returns whether it has. */
  crashBetweenPieces(node: NodeId, stream: Stream): boolean {
    const { world, config } = this.#options;
    const isSpent = (this.#ordinals.get('piece-crash') ?? 0) >= (config.pieceCrashes ?? 0);
    if (isSpent || this.isOver || world.elapsedMs() < this.#outageEndMs) return false;
    const happens = this.happens('piece-crash');
    if (happens) this.#crashOne(node, stream);
    return happens;
  }

  #crashOne(node: NodeId, stream: Stream, outageMs = 0): void {
    const { world, config } = this.#options;
    const process = world.process(node);
    if (process.current() === null) return;
    const kind = process.drawCrashKind();
    process.crash(kind);
    if (kind === 'process') world.net.exited(node);
    this.#after(outageMs + stream.between(1, config.downMsMax), () => process.start());
  }

  #crashAll(stream: Stream): void {
    for (const node of this.#options.world.nodes) this.#crashOne(node, stream);
  }

  /** Crashes nodes during bootstrap, when little of their progress is durable. */
  #crashEarly(): void {
    const { world, config } = this.#options;
    const stream = world.streams.stream('nemesis:birth-crash');
    for (let n = 0; n < config.birthCrashes; n++) {
      const own = stream.fork();
      this.#after(own.between(1, BOOTSTRAP_MS), () => {
        if (this.happens('birth-crash')) this.#crashOne(this.#node(own), own);
      });
    }
  }

  /** Pauses all nodes, as if their shared host were suspended. All timeouts then fire together. */
  #pauseAll(stream: Stream): void {
    const { world } = this.#options;
    const spanMs = stream.pick([400, 900, 1_600, 3_000]);
    for (const node of world.nodes) world.process(node).pause(spanMs * 1_000);
  }

  #pause(stream: Stream): void {
    const { world } = this.#options;
    const process = world.process(this.#victim(stream));
    const spanUs = stream.pick([20, 200, 800, 2_000]) * 1_000;
    if (stream.permille(SUSPENDED_PERMILLE)) process.suspend(spanUs);
    else if (stream.permille(STALLED_PERMILLE)) process.stall(spanUs);
    else process.pause(spanUs);
  }

  #partition(stream: Stream): void {
    const { world, config } = this.#options;
    const first = this.#victim(stream);
    if (world.nodes.length < 2) return;
    cutSome(world.net, first, stream.shuffle(world.nodes.filter((node) => node !== first)), stream);
    world.faults.count('partition', first);
    const spanMs = stream.between(1, config.healMs * 2);
    this.#after(spanMs, () => world.net.heal());
    // Sometimes the node's earlier writes are still in flight when the partition heals.
    if (!stream.permille(200)) return;
    const stallMs = spanMs + stream.between(1, 500);
    world.disk(first).stall(world.scheduler.nowUs() + stallMs * 1_000);
  }

  #hunt(stream: Stream): void {
    const { world, config, leaderOf } = this.#options;
    world.faults.count('hunt', this.#node(stream));
    const group = this.#group(stream);
    const isCut = stream.permille(500);
    hunt(stream, {
      leader: () => leaderOf(group),
      inject: (leader) => {
        if (isCut) world.net.isolate(leader);
        else this.#crashOne(leader, stream);
      },
      end: () => {
        if (isCut) this.#after(stream.between(1, config.healMs), () => world.net.heal());
      },
      after: (delayMs, act) => this.#after(delayMs, act),
    });
  }

  #atLeader(stream: Stream): EclipseOptions {
    const { world, config, leaderOf, watch } = this.#options;
    const leader = leaderOf(this.#group(stream));
    const after = (delayMs: number, act: () => void): void => this.#after(delayMs, act);
    return { world, leader, healMs: config.healMs, watch, after };
  }

  #clog(stream: Stream): void {
    const { world, config } = this.#options;
    const source = this.#victim(stream);
    const others = world.nodes.filter((node) => node !== source);
    if (others.length === 0) return;
    const target = stream.pick(others);
    world.net.clog(source, target);
    world.faults.count('clog', source);
    this.#after(stream.between(1, config.healMs), () => world.net.unclog(source, target));
  }

  #resetLink(stream: Stream): void {
    const { world } = this.#options;
    const [left, right] = stream.shuffle([...world.nodes]) as [NodeId, NodeId | undefined];
    if (right === undefined) return;
    world.faults.count('link-reset', left);
    world.net.resetLink(left, right);
  }

  #reset(stream: Stream): void {
    const { world } = this.#options;
    const connections = world.net.clients.connections(this.#node(stream));
    if (connections.length === 0) return;
    world.net.clients.reset(stream.pick(connections));
  }

  #stepClock(stream: Stream): void {
    const { world } = this.#options;
    const node = this.#victim(stream);
    world.faults.count('clock-step', node);
    const stepMs = stream.pick([-60_000, -500, -20, 20, 500, 60_000]);
    // A time server that is corrected moves all clocks together.
    const nodes = stream.permille(300) ? world.nodes : [node];
    for (const stepped of nodes) world.clock(stepped).step(stepMs);
  }

  #slowDisk(stream: Stream): void {
    const { world, config } = this.#options;
    const disk = world.disk(this.#victim(stream));
    if (stream.permille(500)) {
      // The longest outlast an election or two.
      disk.stall(
        world.scheduler.nowUs() + stream.between(1, stream.pick([500, 500, 4_000])) * 1_000,
      );
      return;
    }
    disk.slow(stream.pick([3_000, 20_000]));
    this.#after(stream.between(1, config.healMs * 2), () => disk.slow(1_000));
  }

  /** Another program takes all or nearly all free space. */
  #fillDisk(stream: Stream): void {
    const { world, config } = this.#options;
    const node = this.#victim(stream);
    const disk = world.disk(node);
    if (this.#fullDisks.has(node)) return;
    this.#fullDisks.add(node);
    disk.fillUpTo(stream.pick([0, 100_000, 600_000]));
    world.faults.count('full-disk', node);
    this.#after(stream.between(1, config.healMs * 4), () => {
      this.#fullDisks.delete(node);
      disk.occupy(0);
    });
  }

  #wipe(stream: Stream): void {
    this.#wipeWhenSafe(this.#victim(stream), stream, WIPE_POLLS_MAX);
  }

  #wipeWhenSafe(node: NodeId, stream: Stream, polls: number): void {
    const { world, config, wipe } = this.#options;
    if (!wipe(node)) {
      if (polls > 0) this.#after(WIPE_POLL_MS, () => this.#wipeWhenSafe(node, stream, polls - 1));
      return;
    }
    world.net.peers.recall(node, LATE_MESSAGES_MAX, () =>
      stream.between(1, stream.pick(LATE_MESSAGE_MS)),
    );
    this.#after(stream.between(1, config.downMsMax), () => world.process(node).start());
  }

  /** A partition interrupts every second change. Some changes overlap with a second one. */
  #reconfigure(stream: Stream): void {
    const { world, config, reconfigure, leaderOf } = this.#options;
    const group = this.#group(stream);
    const isCut = stream.permille(500);
    const afterMs = stream.pick([1, 1, 3, 10, 50]);
    if (!reconfigure(group, stream, false)) return;
    if (config.isolatesChanges) {
      this.#isolate(leaderOf(group)!, stream);
      return;
    }
    if (stream.permille(300)) {
      this.#after(stream.pick([0, 1, 3, 10]), () => reconfigure(group, stream, true));
    }
    if (!isCut) return;
    const leader = leaderOf(group)!;
    const others = stream.shuffle(world.nodes.filter((node) => node !== leader));
    this.#after(afterMs, () => {
      if (others.length === 0) return;
      cutSome(world.net, leader, others, stream);
      this.#after(stream.between(1, config.healMs * 2), () => world.net.heal());
    });
  }

  /** The next leader truncates this one's last entries, while their sync is still in flight. */
  #isolate(leader: NodeId, stream: Stream): void {
    const { world, config } = this.#options;
    const spanMs = stream.between(config.healMs, config.healMs * 2);
    world.net.isolate(leader);
    world.faults.count('partition', leader);
    world.disk(leader).stall(world.scheduler.nowUs() + (spanMs + stream.between(1, 500)) * 1_000);
    this.#after(spanMs, () => world.net.heal());
  }

  #transfer(stream: Stream): void {
    const target = this.#node(stream);
    const { world, admin } = this.#options;
    const group = this.#group(stream);
    for (const node of world.nodes) admin(node, { kind: 'transfer', group, target });
  }

  #stop(stream: Stream): void {
    this.#options.admin(this.#victim(stream), { kind: 'stop' });
  }

  #snapshot(stream: Stream): void {
    const group = this.#group(stream);
    this.#options.admin(this.#victim(stream), { kind: 'snapshot', group });
  }
}
