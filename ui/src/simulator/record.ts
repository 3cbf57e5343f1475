/** Runs a seed as the command line does, and records it. It only observes, so the digest is equal. */
import { NO_OBSERVERS, runOne } from '../../../sim/cli/run-one.ts';
import { Chronicle } from '../../../sim/run/chronicle.ts';
import type { Cluster } from '../../../sim/run/cluster.ts';
import type { MessageFate, Message as Packet } from '../../../sim/world/net-peers.ts';
import type { GroupId, LogIndex, NodeId } from '../../../src/base/units.ts';
import {
  CHANNEL,
  newPeerFrameView,
  nextMessage,
  readPeerFrame,
} from '../../../src/core/protocol/peer-frame.ts';
import { readMessage } from '../../../src/core/raft/codec.ts';
import { type Log, lastIndex, termAt } from '../../../src/core/raft/log.ts';
import type { Message } from '../../../src/core/raft/message.ts';
import type { Member } from '../../../src/core/types.ts';
import { plural } from '../format.ts';
import {
  type Cuts,
  type Flight,
  type NodeMoment,
  type Order,
  type Progress,
  type Recording,
  TAIL_ENTRIES,
} from './recording.ts';

const PROGRESS_EVENTS = 2000;

const UNBORN: NodeMoment = {
  time: 0,
  state: 'starting',
  term: 0,
  lastIndex: 0,
  commitIndex: 0,
  tail: [],
};

export function record(order: Order, tell: (progress: Progress) => void): Recording {
  const chronicle = new Chronicle();
  const recorders: Recorder[] = [];
  chronicle.onStart = (cluster) => {
    recorders.push(new Recorder(cluster, order.group));
    watchProgress(cluster, tell);
  };
  const report = runOne(order.seed, order.spec, { ...NO_OBSERVERS, chronicle });
  const { nodes, flights, cuts, groupCount } = recorders[0]!;
  for (const flight of flights) flight.arrival &&= Math.min(flight.arrival, report.simulatedMs + 1);
  const story = chronicle.happenings.flatMap(({ timeMs, node, what: whole }) => {
    const [, what = whole, group = order.group] = /^(.*) \(group (\d+)\)$/.exec(whole) ?? [];
    // The chronicle rounds down. At the end of that millisecond the change has happened.
    return Number(group) === order.group ? [{ time: timeMs + 0.999, node, what }] : [];
  });
  return { order, report, groupCount, nodes, flights, cuts, story };
}

/** Faults end after a time or after a number of events, whichever comes first. */
function watchProgress({ world, config }: Cluster, tell: (progress: Progress) => void): void {
  let nextEvents = 0;
  const look = (): void => {
    const events = world.scheduler.events();
    if (events < nextEvents) return;
    nextEvents = events + PROGRESS_EVENTS;
    const simulatedMs = world.elapsedMs();
    const ofEvents = config.safetyEventsMax === null ? 0 : events / config.safetyEventsMax;
    const fraction = Math.min(1, Math.max(simulatedMs / config.safetyMs, ofEvents));
    tell({ fraction, simulatedMs, events });
  };
  for (const id of world.nodes) {
    const process = world.process(id);
    process.afterTurn = both(process.afterTurn, look);
  }
}

class Recorder {
  readonly nodes: NodeMoment[][];
  readonly flights: Flight[] = [];
  readonly cuts: Cuts[] = [{ time: 0, paths: [] }];
  readonly groupCount: number;
  readonly #cluster: Cluster;
  readonly #group: GroupId;
  readonly #frame = newPeerFrameView();
  readonly #inFlight = new WeakMap<Uint8Array, Flight[]>();
  /** Paths that have carried a frame. Asking about another would create it and change the run. */
  readonly #paths = new Map<string, readonly [NodeId, NodeId]>();

  constructor(cluster: Cluster, group: number) {
    this.#cluster = cluster;
    this.#group = group as GroupId;
    this.groupCount = cluster.config.node.settings.groupCount;
    const { faults, net, nodes } = cluster.world;
    this.nodes = nodes.map(() => [UNBORN]);
    net.peers.observe = both(net.peers.observe, (fate, packet) => this.#notePacket(fate, packet));
    faults.observe = both(faults.observe, () => this.#noteState());
    for (const id of nodes) {
      const process = cluster.world.process(id);
      process.afterTurn = both(process.afterTurn, () => this.#noteState());
    }
  }

  get #now(): number {
    return this.#cluster.world.scheduler.nowUs() / 1000;
  }

  #noteState(): void {
    const { nodes, net } = this.#cluster.world;
    for (const id of nodes) this.#noteNode(id);
    const paths = [...this.#paths]
      .filter(([, ends]) => net.peers.isCut(...ends))
      .map(([name]) => name);
    if (`${paths}` !== `${this.cuts.at(-1)!.paths}`) this.cuts.push({ time: this.#now, paths });
  }

  #noteNode(id: NodeId): void {
    const moments = this.nodes[id - 1]!;
    const last = moments.at(-1)!;
    const status = this.#cluster.world.process(id).status();
    const raft = this.#cluster.node(id)?.state.groups.find((each) => each.id === this.#group)?.raft;
    const running = status === 'paused' ? status : (raft?.role ?? 'starting');
    const state = status === 'stopped' || status === 'failed' ? 'down' : running;
    if (raft === undefined) {
      if (state !== last.state) moments.push({ ...last, time: this.#now, state });
      return;
    }
    const { currentTerm: term, commitIndex, log } = raft;
    const end = lastIndex(log);
    const isSameLog = end === last.lastIndex && (termAt(log, end) ?? 0) === (last.tail.at(-1) ?? 0);
    if (isSameLog && state === last.state && term === last.term && commitIndex === last.commitIndex)
      return;
    const tail = isSameLog ? last.tail : tailOf(log);
    moments.push({ time: this.#now, state, term, lastIndex: end, commitIndex, tail });
  }

  #notePacket(fate: MessageFate, packet: Packet): void {
    const { channel, source, target, bytes } = packet;
    if (channel !== 'frame') return;
    if (fate === 'delivered' || fate === 'dropped') {
      const arrival = fate === 'dropped' ? null : this.#now;
      for (const flight of this.#inFlight.get(bytes) ?? []) flight.arrival = arrival;
    } else if (fate === 'sent') {
      this.#paths.set(`${source}>${target}`, [source, target]);
      const route = {
        time: this.#now,
        from: source,
        to: target,
        arrival: Number.POSITIVE_INFINITY,
      };
      const flights = this.#messagesOf(packet).map((message) => ({
        ...route,
        ...describe(message),
      }));
      this.#inFlight.set(bytes, flights);
      this.flights.push(...flights);
    }
  }

  #messagesOf({ source, target, bytes }: Packet): Message[] {
    const frame = this.#frame;
    if (readPeerFrame(frame, bytes) !== null) return [];
    const ends = {
      from: { id: source } as Member,
      to: { id: target } as Member,
      group: this.#group,
    };
    const messages: Message[] = [];
    while (nextMessage(frame)) {
      if (frame.channel !== CHANNEL.RAFT || frame.group !== this.#group) continue;
      const range = { at: frame.bodyAt, end: frame.bodyAt + frame.bodyBytes };
      const message = readMessage(frame.type, ends, bytes, range);
      if (message !== null) messages.push(message);
    }
    return messages;
  }
}

/** Adds an observer behind the simulator's own. */
function both<Given extends unknown[]>(
  first: ((...given: Given) => void) | null,
  second: (...given: Given) => void,
) {
  return (...given: Given): void => {
    first?.(...given);
    second(...given);
  };
}

function tailOf(log: Log): number[] {
  const length = Math.min(TAIL_ENTRIES, lastIndex(log));
  const first = lastIndex(log) - length + 1;
  return Array.from({ length }, (_, at) => termAt(log, (first + at) as LogIndex) ?? 0);
}

function describe(message: Message): Pick<Flight, 'kind' | 'text'> {
  switch (message.type) {
    case 'append': {
      const { entries, previousIndex, term } = message;
      if (entries.length === 0) return { kind: 'heartbeat', text: `heartbeat of term ${term}` };
      const text = `append ${plural(entries.length, 'entry', 'entries')} after ${previousIndex}`;
      return { kind: 'entries', text };
    }
    case 'append-reply': {
      const { accepted, matchIndex, rejectedIndex } = message;
      const text = accepted
        ? `my log matches up to ${matchIndex}`
        : `my log differs at ${rejectedIndex}`;
      return { kind: 'reply', text };
    }
    case 'pre-vote':
      return { kind: 'vote', text: `would you vote for me in term ${message.askedTerm}?` };
    case 'pre-vote-reply':
      return {
        kind: 'vote',
        text: message.granted ? 'I would vote for you' : 'I would not vote for you',
      };
    case 'vote':
      return { kind: 'vote', text: `vote for me in term ${message.term}` };
    case 'vote-reply':
      return { kind: 'vote', text: message.granted ? 'vote granted' : 'vote refused' };
    case 'timeout-now':
      return { kind: 'vote', text: 'take over: start an election now' };
  }
}
