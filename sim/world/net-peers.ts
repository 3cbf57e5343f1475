/**
 * Frames and datagrams between nodes: directed paths with delay, loss, duplication and reordering.
 *
 * 1. Every directed pair has one path for frames and one for gossip, each with its own stream and
 *    knobs. A send always makes the same draws, regardless of its outcome.
 * 2. Sent bytes are copied, so simulated nodes never share memory.
 * 3. A cut path drops new messages and those in flight. A clogged path holds them for later.
 * 4. A frame reaches only the process run that it was sent to. A datagram reaches any process that
 *    listens. Both survive a crash of the sender.
 * 5. A node sends frames one after another at its uplink's rate, so a large frame delays later
 *    frames to all peers. A path drops messages beyond `capacityFrames` or `capacityBytes`.
 * 6. A frame may be replayed out of order while its target process runs. The replay comes much
 *    later, or long after the sender is gone (`recall`), or just before a later frame of the same
 *    length. That frame is probably of the same kind, so an old response arrives when a new one is
 *    due.
 * 7. Rules intercept single messages at delivery: `hold` sets them aside and `drop` discards them.
 * 8. Express frames have a path of their own, which shares the faults of the frames' path. They do
 *    not wait for the uplink, because the packets of two connections take turns.
 */
import { assert } from '../../src/base/assert.ts';
import { BytePool } from '../../src/base/byte-pool.ts';
import type { NodeId } from '../../src/base/units.ts';
import { isExpressFrame } from '../../src/core/protocol/peer-frame.ts';
import type { NetEvent } from '../../src/ports/net.ts';
import type { PathKnobs, PeerKnobs } from './config.ts';
import type { FaultLedger } from './faults.ts';
import type { Scheduler } from './scheduler.ts';
import type { Stream, Streams } from './streams.ts';
import { eventKind, fingerprint } from './trace.ts';

const FRAME_EVENT = eventKind('frame');
const GOSSIP_EVENT = eventKind('gossip');

/** The maximum delay of a replay is one of these. */
const REPLAY_MS = [20, 300, 2_000, 8_000];
/** The share of frames saved for replay. Each replaces the saved frame of the same length. */
const KEPT_PERMILLE = 100;
const KEPT_RARE_PERMILLE = 500;
const KEPT_BYTES_MAX = 400;
/** A path replays the first RARE_FRAMES frames of each length RARE_FACTOR times as often. */
const RARE_FRAMES = 100;
const RARE_FACTOR = 10;

export type Channel = 'frame' | 'gossip';
type PathKind = Channel | 'express';

const pathKindOf = (channel: Channel, bytes: Uint8Array): PathKind =>
  channel === 'frame' && isExpressFrame(bytes) ? 'express' : channel;

export interface Message {
  readonly channel: Channel;
  readonly source: NodeId;
  readonly target: NodeId;
  readonly bytes: Uint8Array;
}

/** A message for one process run of its target. */
interface Bound extends Message {
  readonly targetEpoch: number;
}

interface Transit extends Bound {
  readonly path: Path;
  readonly pathEpoch: number;
}

interface Path {
  readonly stream: Stream;
  readonly knobs: PathKnobs;
  isCut: boolean;
  isClogged: boolean;
  /** Counts resets. A reset drops the messages in flight. */
  epoch: number;
  frames: number;
  bytes: number;
  lastArrivalUs: number;
  readonly clogged: Transit[];
  /** Frames saved for replay, by length. */
  readonly kept: Map<number, Bound>;
  /** The number of frames sent, by length. */
  readonly countByLength: Map<number, number>;
}

interface Flight {
  readonly isOvertaking: boolean;
  readonly delayUs: number;
}

interface Host {
  isUp: boolean;
  /** When the uplink finishes sending its queued frames. */
  idleAtUs: number;
  epoch: number;
  deliver: ((event: NetEvent) => void) | null;
}

export interface Rule {
  readonly matches: (message: Message) => boolean;
  readonly action: 'hold' | 'drop';
  readonly held: Message[];
}

export interface PeerOptions {
  readonly scheduler: Scheduler;
  readonly streams: Streams;
  readonly knobs: PeerKnobs;
  readonly faults: FaultLedger;
}

export type MessageFate = 'sent' | 'delivered' | 'dropped' | 'held';

export class PeerNetwork {
  private readonly options: PeerOptions;
  private readonly hosts = new Map<NodeId, Host>();
  private readonly paths: Record<PathKind, Map<number, Path>>;
  private readonly pool = new BytePool();
  private rules: Rule[] = [];
  /** Called with the outcome of every message. Used for traces and online checks. */
  observe: ((fate: MessageFate, message: Message) => void) | null = null;

  constructor(options: PeerOptions) {
    this.options = options;
    this.paths = { frame: new Map(), express: new Map(), gossip: new Map() };
  }

  up(node: NodeId, deliver: (event: NetEvent) => void): void {
    const host = this.host(node);
    host.isUp = true;
    host.epoch++;
    host.deliver = deliver;
  }

  down(node: NodeId): void {
    const host = this.host(node);
    host.isUp = false;
    host.epoch++;
    host.deliver = null;
  }

  isUp(node: NodeId): boolean {
    return this.host(node).isUp;
  }

  send(channel: Channel, source: NodeId, target: NodeId, content: Uint8Array): void {
    const { knobs, faults } = this.options;
    const isTooLong = channel === 'gossip' && content.length > knobs.datagramBytesMax;
    assert(!isTooLong, 'swim-bounds', 'a datagram exceeds the largest size');
    const path = this.path(pathKindOf(channel, content), source, target);
    const { stream } = path;
    const isLost = stream.permille(path.knobs.lossPermille);
    const isRepeated = stream.permille(path.knobs.duplicatePermille);
    const first = drawFlight(path);
    const second = drawFlight(path);
    const countByLength = (path.countByLength.get(content.length) ?? 0) + 1;
    const isRare = countByLength <= RARE_FRAMES;
    path.countByLength.set(content.length, countByLength);
    const isReplayed = stream.permille(path.knobs.replayPermille * (isRare ? RARE_FACTOR : 1));
    const replayMs = stream.between(1, stream.pick(REPLAY_MS));
    const isKept = stream.permille(isRare ? KEPT_RARE_PERMILLE : KEPT_PERMILLE);
    const message = { channel, source, target, bytes: this.pool.copy(content) };
    this.observe?.('sent', message);
    if (path.isCut || isLost) {
      this.lose(message, path.isCut ? 'net-cut' : 'net-loss');
      return;
    }
    const sentUs = this.transmit(message);
    this.launch(message, path, this.arrivalOf(first, path, sentUs));
    if (isReplayed && channel === 'frame') {
      const twin = path.kept.get(content.length);
      if (twin !== undefined) this.replay(twin, path, path.knobs.delay.min);
      else this.replay(this.bound(message), path, replayMs * 1_000);
    }
    if (isKept && content.length <= KEPT_BYTES_MAX) {
      path.kept.set(content.length, this.bound(message));
    }
    if (!isRepeated) return;
    faults.count('net-duplicate', target);
    const copy = { ...message, bytes: this.pool.copy(content) };
    this.launch(copy, path, this.arrivalOf(second, path, sentUs));
  }

  /** Drops all messages from `source` to `target`, including those in flight. */
  cut(source: NodeId, target: NodeId): void {
    this.eachPath(source, target, (path) => {
      path.isCut = true;
      path.epoch++;
    });
    this.options.faults.count('net-partition', target);
  }

  uncut(source: NodeId, target: NodeId): void {
    this.eachPath(source, target, (path) => {
      path.isCut = false;
    });
  }

  isCut(source: NodeId, target: NodeId): boolean {
    return this.path('frame', source, target).isCut;
  }

  /** Holds all messages from `source` to `target` until `unclog`. */
  clog(source: NodeId, target: NodeId): void {
    this.eachPath(source, target, (path) => {
      path.isClogged = true;
    });
    this.options.faults.count('net-clog', target);
  }

  unclog(source: NodeId, target: NodeId): void {
    this.eachPath(source, target, (path) => {
      path.isClogged = false;
      for (const transit of path.clogged.splice(0)) {
        const nowUs = this.options.scheduler.nowUs();
        this.fly(transit, this.arrivalOf(drawFlight(path), path, nowUs));
      }
    });
  }

  /** Drops the frames in flight on the path, as a broken connection does. */
  reset(source: NodeId, target: NodeId): void {
    this.path('frame', source, target).epoch++;
    this.path('express', source, target).epoch++;
    this.options.faults.count('net-reset', target);
  }

  addRule(action: Rule['action'], matches: (message: Message) => boolean): Rule {
    const rule: Rule = { matches, action, held: [] };
    this.rules.push(rule);
    return rule;
  }

  /** Removes a rule and delivers its held messages now, in order. */
  release(rule: Rule): void {
    this.rules = this.rules.filter((other) => other !== rule);
    for (const message of rule.held.splice(0)) {
      const path = this.path(
        pathKindOf(message.channel, message.bytes),
        message.source,
        message.target,
      );
      this.launch(message, path, this.options.scheduler.nowUs());
    }
  }

  /** Replays up to `count` saved frames of `source`, each after a delay from `drawMs`. */
  recall(source: NodeId, count: number, drawMs: () => number): void {
    let left = count;
    for (const path of this.paths.frame.values()) {
      for (const message of path.kept.values()) {
        if (message.source !== source || left-- <= 0) continue;
        this.replay(message, path, drawMs() * 1_000);
      }
    }
  }

  private host(node: NodeId): Host {
    let host = this.hosts.get(node);
    if (host === undefined) {
      host = { isUp: false, idleAtUs: 0, epoch: 0, deliver: null };
      this.hosts.set(node, host);
    }
    return host;
  }

  private path(kind: PathKind, source: NodeId, target: NodeId): Path {
    const key = source * 0x1_0000 + target;
    const known = this.paths[kind].get(key);
    if (known !== undefined) return known;
    const { streams, knobs } = this.options;
    const path: Path = {
      stream: streams.stream(`${kind}:${source}-${target}`),
      knobs: kind === 'gossip' ? knobs.gossip : knobs.frames,
      isCut: false,
      isClogged: false,
      epoch: 0,
      frames: 0,
      bytes: 0,
      lastArrivalUs: 0,
      clogged: [],
      kept: new Map(),
      countByLength: new Map(),
    };
    this.paths[kind].set(key, path);
    return path;
  }

  private eachPath(source: NodeId, target: NodeId, change: (path: Path) => void): void {
    change(this.path('frame', source, target));
    change(this.path('express', source, target));
    change(this.path('gossip', source, target));
  }

  /** The frames that the node sends from now on do not leave before `untilUs`. */
  holdUplink(node: NodeId, untilUs: number): void {
    const host = this.host(node);
    host.idleAtUs = Math.max(host.idleAtUs, untilUs);
  }

  /** Queues the message on the uplink. Returns when its last byte is sent. */
  private transmit({ channel, source, bytes }: Message): number {
    const nowUs = this.options.scheduler.nowUs();
    const { uplinkBytesPerMs } = this.options.knobs;
    if (pathKindOf(channel, bytes) !== 'frame') return nowUs;
    const host = this.host(source);
    const spanUs =
      uplinkBytesPerMs === 0 ? 0 : Math.ceil((bytes.length * 1_000) / uplinkBytesPerMs);
    host.idleAtUs = Math.max(host.idleAtUs, nowUs) + spanUs;
    return host.idleAtUs;
  }

  /** The arrival time. Unless it is reordered, a message never arrives before an earlier one. */
  private arrivalOf(flight: Flight, path: Path, sentUs: number): number {
    const arrivalUs = sentUs + flight.delayUs;
    if (flight.isOvertaking) return arrivalUs;
    path.lastArrivalUs = Math.max(path.lastArrivalUs, arrivalUs);
    return path.lastArrivalUs;
  }

  private launch(message: Message, path: Path, arrivalUs: number): void {
    const size = message.bytes.length;
    const { capacityFrames, capacityBytes } = path.knobs;
    if (path.frames >= capacityFrames || path.bytes + size > capacityBytes) {
      this.lose(message, 'net-overflow');
      return;
    }
    path.frames++;
    path.bytes += size;
    const targetEpoch = this.host(message.target).epoch;
    const transit: Transit = { ...message, path, pathEpoch: path.epoch, targetEpoch };
    if (path.isClogged) path.clogged.push(transit);
    else this.fly(transit, arrivalUs);
  }

  private bound(message: Message): Bound {
    return { ...message, targetEpoch: this.host(message.target).epoch };
  }

  private replay(message: Bound, path: Path, delayUs: number): void {
    const { scheduler, faults } = this.options;
    const bytes = this.pool.copy(message.bytes);
    scheduler.at(scheduler.nowUs() + delayUs, FRAME_EVENT, message.target, () => {
      const transit = { ...message, bytes, path, pathEpoch: path.epoch };
      if (path.isCut || path.isClogged || this.lossOf(transit) !== null) return;
      faults.count('net-replay', message.target);
      this.deliver(transit);
    });
  }

  private fly(transit: Transit, arrivalUs: number): void {
    const kind = transit.channel === 'frame' ? FRAME_EVENT : GOSSIP_EVENT;
    this.options.scheduler.at(arrivalUs, kind, transit.target, () => this.arrive(transit));
  }

  private arrive(transit: Transit): void {
    const { path } = transit;
    if (path.isClogged) {
      path.clogged.push(transit);
      return;
    }
    path.frames--;
    path.bytes -= transit.bytes.length;
    const reason = this.lossOf(transit);
    const rule = reason === null ? this.rules.find(({ matches }) => matches(transit)) : undefined;
    if (reason !== null) this.lose(transit, reason);
    else if (rule !== undefined) this.catchBy(rule, transit);
    else this.deliver(transit);
  }

  /** The reason to drop a message on arrival, or null. */
  private lossOf(transit: Transit): string | null {
    const { isUp, epoch } = this.host(transit.target);
    const isBound = transit.channel === 'frame' && epoch !== transit.targetEpoch;
    if (transit.path.epoch !== transit.pathEpoch) return 'net-reset-loss';
    return !isUp || isBound ? 'net-dead-target' : null;
  }

  private deliver(transit: Transit): void {
    this.observe?.('delivered', transit);
    this.options.scheduler.note(fingerprint(transit.bytes));
    const kind = transit.channel === 'frame' ? 'peer-frame' : 'gossip';
    this.host(transit.target).deliver?.({ kind, bytes: transit.bytes });
  }

  private catchBy(rule: Rule, message: Message): void {
    if (rule.action === 'drop') {
      this.lose(message, 'net-rule-drop');
      return;
    }
    rule.held.push(message);
    this.observe?.('held', message);
  }

  private lose(message: Message, reason: string): void {
    this.options.faults.count(reason, message.target);
    this.observe?.('dropped', message);
  }
}

function drawFlight(path: Path): Flight {
  const isOvertaking = path.stream.permille(path.knobs.reorderPermille);
  return { isOvertaking, delayUs: path.stream.delay(path.knobs.delay) };
}
