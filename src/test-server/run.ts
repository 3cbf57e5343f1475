/**
 * One life of the cluster, from a start or reset to the next: it takes each request to a node, through
 * the fault that it meets, and tells the story.
 */

import type { Failure as NodeFailure } from '../../sim/world/faults.ts';
import type { NodeId } from '../base/units.ts';
import { lastIndex } from '../core/raft/log.ts';
import { NODE_DEFAULTS } from '../node/config.ts';
import { DOUBT_TIMEOUTS } from '../node/forwarding/in-doubt.ts';
import type { Command, Request } from './dialects/dialect.ts';
import { durationText } from './durations.ts';
import { type Fault, type FaultKind, Faults } from './faults.ts';
import { type ClockMode, HostClock, realMs } from './host-clock.ts';
import { Locks } from './locks.ts';
import { Nodes, type NodesOptions } from './nodes.ts';
import type { Relay } from './relay.ts';
import { Story, wordText } from './story.ts';
import { SLOW_SPAN_MS_MAX, travel } from './time-travel.ts';

/** A stopped clock moves at most this far for one answer. Only a write in doubt waits longer. */
const PATIENCE_MS = 15_000;
const DOUBT_MS = DOUBT_TIMEOUTS * NODE_DEFAULTS.requestTimeoutMs;
/** The holder of an expired lock stalls for this many commands of others, or this long in real time. */
const STALL_COMMANDS = 8;
const STALL_REAL_MS = 250;

export interface RunOptions
  extends Pick<NodesOptions, 'seed' | 'nodes' | 'groups' | 'spreadPrefixes'> {
  readonly clock: ClockMode;
  readonly faults: readonly FaultKind[];
}

/** A request that a fault holds back, until the first of three moments. */
interface Held {
  readonly relay: Relay;
  readonly request: Request;
  readonly untilMs: number;
  readonly untilCommands: number;
  readonly untilRealMs: number;
}

const FOR_EVER = { untilMs: Infinity, untilCommands: Infinity, untilRealMs: Infinity };

export class Run {
  readonly options: RunOptions;
  readonly nodes: Nodes;
  readonly story: Story;
  readonly faults: Faults;
  clock: HostClock;
  /** The relays that have reached a node. */
  readonly relays = new Set<Relay>();
  readonly #locks: Locks;
  #held: Held[] = [];
  #startMs: number | null = null;
  #leader: NodeId | null = null;
  #clients = 0;
  #commands = 0;

  constructor(options: RunOptions, address: string) {
    const { seed, nodes, faults } = options;
    this.options = options;
    this.clock = new HostClock(options.clock);
    const title = `seed ${seed}, nodes ${nodes}, faults ${faults.join() || 'none'}`;
    this.story = new Story(title, () => this.nodes.nowMs - (this.#startMs ?? this.nodes.nowMs));
    this.nodes = new Nodes({
      ...options,
      address,
      startMs: this.clock.startMs,
      onTick: () => this.#noteLeader(),
      onFailure: (failure) => this.#reportFailure(failure),
    });
    this.faults = new Faults(this.nodes.world.streams.stream('test-server'), faults);
    this.#locks = new Locks(this.nodes);
    this.nodes.boot();
    this.#startMs = this.nodes.nowMs;
  }

  /** Real time until something is due. */
  idleMs(): number {
    const isRunning = this.clock.mode === 'running';
    const waits = this.#held.map(({ untilMs, untilRealMs }) =>
      Math.min(untilRealMs - realMs(), isRunning ? untilMs - this.nodes.nowMs : Infinity),
    );
    return Math.min(isRunning ? this.nodes.idleMs() : Infinity, ...waits);
  }

  /** Delayed requests arrive on the way. */
  advance(ms: number): void {
    const endMs = this.nodes.nowMs + ms;
    while (this.nodes.nowMs < endMs) {
      const stopMs = Math.min(endMs, ...this.#held.map(({ untilMs }) => untilMs));
      if (!travel(this.nodes, Math.max(0, stopMs - this.nodes.nowMs))) {
        this.story.tell(`leases and timeouts age only by ${durationText(SLOW_SPAN_MS_MAX)}`);
      }
      this.release();
    }
  }

  /** Sends the held requests that are due, or all. */
  release(isAll = false): void {
    const isDue = ({ untilMs, untilCommands, untilRealMs }: Held): boolean =>
      isAll ||
      this.nodes.nowMs >= untilMs ||
      this.#commands >= untilCommands ||
      realMs() >= untilRealMs;
    const due = this.#held.filter(isDue);
    if (due.length > 0) this.#held = this.#held.filter((held) => !due.includes(held));
    for (const { relay, request } of due) {
      relay.unhold();
      if (!relay.isClosed) this.#deliver(relay, request);
    }
  }

  serve(relay: Relay, request: Request): void {
    relay.connect(this.nodes);
    if (relay.isClosed) return;
    this.relays.add(relay);
    const { command } = request;
    if (command !== null) relay.number ||= ++this.#clients;
    const fault = command && this.faults.choose(command, () => this.#locks.isHolder(relay));
    if (fault === null) this.#deliver(relay, request);
    else this.#inject(fault, relay, request, command!);
  }

  /** Crashes the node, and waits until the others have got over that. */
  stop(id: NodeId): void {
    this.story.tell(`node ${id} crashes`);
    this.nodes.crash(id);
    this.nodes.recover();
  }

  start(id: NodeId): void {
    this.story.tell(`node ${id} starts again`);
    this.nodes.start(id);
  }

  #inject(fault: Fault, relay: Relay, request: Request, command: Command): void {
    const tell = (text: string) => this.story.tell(`${text}: ${command.text}`);
    const client = `#${relay.number}`;
    switch (fault.kind) {
      case 'lose-answer':
        relay.isLosingAnswer = true;
        this.#deliver(relay, request);
        this.story.tell(`the answer is lost, and connection ${client} closes`);
        break;
      case 'lose-request':
        tell(`connection ${client} closes before this request arrives`);
        relay.close();
        break;
      case 'refuse': {
        const { toClient, toNode } = command.refuse!();
        tell(`a request of ${client} is refused`);
        relay.toNodeSilently(toNode, this.nodes);
        relay.toClient(toClient);
        break;
      }
      case 'delay':
        tell(`a request of ${client} is delayed by ${durationText(fault.ms)}`);
        this.#hold(relay, request, { untilMs: this.nodes.nowMs + fault.ms });
        break;
      case 'expire-lock':
        this.#expireLock(relay, request);
        break;
      case 'lose-leader':
        this.#loseLeader(relay, request, fault.isReplicated);
        break;
    }
  }

  #hold(relay: Relay, request: Request, until: Partial<typeof FOR_EVER>): void {
    relay.isHeld = true;
    this.#held.push({ ...FOR_EVER, ...until, relay, request });
  }

  /** As if the holder were paused for longer than its lock lasts, while the others go on. */
  #expireLock(relay: Relay, request: Request): void {
    const name = wordText(this.#locks.expire(relay));
    this.story.tell(`#${relay.number} stalls, and its lock expires early: ${name}`);
    const hasOthers = [...this.relays].some((it) => it !== relay && it.isConnected && !it.isHeld);
    const untilCommands = this.#commands + STALL_COMMANDS;
    if (!hasOthers) this.#deliver(relay, request);
    else this.#hold(relay, request, { untilCommands, untilRealMs: realMs() + STALL_REAL_MS });
  }

  /** The leader has a write in its log, but has not committed it. A read never reaches it. */
  #loseLeader(relay: Relay, request: Request, isReplicated: boolean): void {
    const { nodes } = this;
    const logs = nodes.leading().map(({ raft }) => ({ raft, index: lastIndex(raft.log) }));
    const grown = () => logs.find(({ raft, index }) => lastIndex(raft.log) > index);
    this.#send(relay, request);
    if (request.command!.isWrite) nodes.settle(() => grown() !== undefined);
    const leader = grown()?.raft.leader ?? nodes.leader(relay.home);
    if (leader !== null) {
      const { net } = nodes.world;
      const fate = isReplicated ? 'has sent it to the others' : 'cannot send it to the others';
      if (grown() !== undefined) this.story.tell(`node ${leader} has the write, and ${fate}`);
      const loss = net.drop(({ source }) => !isReplicated && source === leader);
      this.stop(leader);
      net.release(loss);
      this.start(leader);
      nodes.recover();
    }
    this.#await(relay);
  }

  #deliver(relay: Relay, request: Request): void {
    this.#send(relay, request);
    this.#await(relay);
  }

  #send(relay: Relay, { bytes, command }: Request): void {
    relay.onAnswer = null;
    relay.toNode(bytes);
    if (command === null) return;
    this.#commands++;
    const line = this.story.tell(command.text, relay.number);
    const noteLock = command.lock && this.#locks.attempt(relay, command.lock);
    relay.onAnswer = (answer) => {
      this.story.answer(line, answer);
      noteLock?.();
    };
  }

  /** A stopped clock moves as far as the node needs to answer, as for an election or a timeout. */
  #await(relay: Relay): void {
    const isStopped = this.clock.mode === 'stopped';
    this.nodes.run(isStopped ? PATIENCE_MS : 0, () => !relay.isOwed);
    if (isStopped && relay.isOwed && relay.atNode!.slots.possibleWrites > 0)
      this.nodes.run(DOUBT_MS, () => !relay.isOwed);
  }

  #noteLeader(): void {
    const leader = this.nodes.leader();
    if (leader !== null && leader !== this.#leader) this.story.tell(`node ${leader} leads`);
    this.#leader = leader;
  }

  #reportFailure({ node, message, stack }: NodeFailure): void {
    this.story.tell(`node ${node} has failed, which is a bug of APEX-KV: ${message}`);
    process.emitWarning(`node ${node} of the test cluster has failed: ${stack}`);
  }
}
