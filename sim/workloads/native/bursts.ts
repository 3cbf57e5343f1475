/**
 * A client that sends a burst of requests, more than a node's initial buffers hold, and disconnects
 * after the last reply.
 *
 * It covers what other clients do not: HELLO with random features, pings, metrics, redirects, and
 * replies in completion order. Its requests are not in the history. Each burst uses new keys and
 * checks its own replies.
 */
import { type ErrorCode, errorRow, isErrorCode } from '../../../src/base/errors.ts';
import { asciiBytes, decodeUtf8 } from '../../../src/base/text.ts';
import type { NodeId } from '../../../src/base/units.ts';
import { newRequestView, writeHello, writeRequest } from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { NO_STATUS, ReplyReader, readRefusal } from '../../../src/core/protocol/replies.ts';
import {
  FEATURE,
  FLAG,
  REPLY,
  REQUEST,
  ROLE,
  WIRE_VERSION,
} from '../../../src/core/protocol/wire.ts';
import { STATUS } from '../../../src/core/types.ts';
import { violate } from '../../check/online/violate.ts';
import { recur } from '../../run/recur.ts';
import type { ClientConnection } from '../../world/net-clients.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import type { World } from '../../world/world.ts';
import { checkRefusal, readReplies } from '../replies/reply-checks.ts';
import { BurstChecker, type Read, type Write } from './burst-checker.ts';

const BURST_EVENT = eventKind('burst');
const BURSTS_MAX = 40;
const TIMEOUT_MS = 6_000;
const SIZES = [17, 40, 130];
const KEYS = 3;
/** Padding after the request number; -1 is an empty value. The longest needs its own blocks. */
const VALUE_BYTES = [
  -1, -1, 0, 0, 20, 20, 20, 20, 20, 20, 300, 300, 300, 300, 5_000, 5_000, 20_000,
];

type Asked =
  | { readonly kind: 'write'; readonly write: Write }
  | { readonly kind: 'read'; readonly read: Read }
  /** Answered by the node itself. */
  | { readonly kind: 'own'; readonly command: number };

export interface BurstOptions {
  readonly world: World;
  /** The nodes it may connect to. */
  readonly nodes: readonly NodeId[];
}

export class Bursts {
  readonly #options: BurstOptions;
  readonly #stream: Stream;
  #count = 0;
  /** Requests served in earlier bursts. */
  #servedBefore = 0;
  #isOver = false;
  #current: Burst | null = null;

  constructor(options: BurstOptions) {
    this.#options = options;
    this.#stream = options.world.streams.stream('bursts');
  }

  /** Writes and reads that were answered, and not refused. */
  get served(): number {
    return this.#servedBefore + (this.#current?.served ?? 0);
  }

  /** Sends a burst about every `meanMs`, one at a time. 0: never. */
  start(meanMs: number): void {
    const { scheduler } = this.#options.world;
    recur({ scheduler, kind: BURST_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.#isOver || this.#count >= BURSTS_MAX) return 'over';
      if (this.#current === null || this.#current.isOver()) this.#next();
      return 'again';
    });
  }

  /** Also ends the current burst. */
  end(): void {
    this.#isOver = true;
    this.#current?.disconnect();
  }

  #next(): void {
    const { world, nodes } = this.#options;
    const node = this.#stream.pick(nodes);
    const burst = new Burst(world, this.#stream, {
      node,
      address: 'burst',
      name: `b${this.#count++}`,
    });
    this.#servedBefore = this.served;
    this.#current = burst;
    world.scheduler.after(TIMEOUT_MS * 1_000, BURST_EVENT, 0, () => burst.disconnect());
  }
}

/** Refusals that a healthy node may send too. */
const LIMITS: ReadonlySet<string> = new Set<ErrorCode>(['QUOTA_EXCEEDED', 'OVERLOADED']);

interface BurstPlan {
  readonly node: NodeId;
  /** The client's address, as the node sees it. */
  readonly address: string;
  /** The prefix of its keys. */
  readonly name: string;
  /** The number of requests. It is random by default. */
  readonly size?: number;
}

/** One connection to one node. */
export class Burst {
  readonly #connection: ClientConnection;
  readonly #stream: Stream;
  readonly #plan: BurstPlan;
  readonly #checker = new BurstChecker();
  readonly #reader = new ReplyReader();
  readonly #writer = new FrameWriter(7);
  readonly #asked = new Map<number, Asked>();
  /** Null: no HELLO. */
  readonly #features: number | null;
  #isWelcome = false;
  /** Writes and reads that were answered, and not refused. */
  served = 0;
  /** The first refusal that is not in LIMITS, or null. */
  refusal: string | null = null;
  /** Each such refusal was UNAVAILABLE, for a stale read or for a client that takes redirects. */
  isOnlySentElsewhere = true;

  constructor({ net }: World, stream: Stream, plan: BurstPlan) {
    this.#stream = stream;
    this.#plan = plan;
    this.#features = stream.permille(600) ? stream.below(FEATURE.LONG_FRAMES) : null;
    this.#connection = net.connect(plan.node, plan.address, {
      connected: () => this.#send(),
      received: (bytes) => this.#receive(bytes),
      closed: () => this.#checker.check(),
    });
  }

  isOver(): boolean {
    return this.#connection.isClosed;
  }

  /** Nothing waits for a reply. */
  isAnswered(): boolean {
    return this.isOver() && this.#asked.size === 0;
  }

  disconnect(): void {
    if (this.isOver()) return;
    this.#connection.close(this.#stream.permille(300));
    this.#checker.check();
  }

  #send(): void {
    if (this.#features !== null) {
      const hello = { versionMin: WIRE_VERSION, versionMax: WIRE_VERSION, name: asciiBytes('b') };
      writeHello(this.#writer, 0, { role: ROLE.CLIENT, features: this.#features, ...hello });
    }
    const size = this.#plan.size ?? this.#stream.pick(SIZES);
    for (let seq = 1; seq <= size; seq++) this.#ask(seq);
    this.#connection.send(this.#writer.take());
  }

  #receive(bytes: Uint8Array): void {
    readReplies(this.#reader, bytes, (row) => this.#take(row));
    if (this.#asked.size === 0) this.disconnect();
  }

  #ask(seq: number): void {
    const view = newRequestView();
    view.seq = seq;
    const key = `${this.#plan.name}.${this.#stream.below(KEYS)}`;
    view.key = asciiBytes(key);
    if (this.#stream.permille(300)) view.flags |= FLAG.TYPED;
    switch (this.#stream.weighted([5, 4, 2, 1, 1, 1])) {
      case 0: {
        const bytes = this.#stream.pick(VALUE_BYTES);
        const value = bytes < 0 ? '' : `${seq}${'x'.repeat(bytes)}`;
        view.command = REQUEST.PUT;
        view.value = asciiBytes(value);
        this.#asked.set(seq, { kind: 'write', write: this.#checker.write(key, value) });
        break;
      }
      case 1:
      case 2: {
        const isStale = this.#stream.permille(300);
        view.command = REQUEST.GET;
        if (isStale) view.flags |= FLAG.STALE;
        this.#asked.set(seq, { kind: 'read', read: this.#checker.read(key, isStale) });
        break;
      }
      case 3:
        view.command = REQUEST.DEL;
        this.#asked.set(seq, { kind: 'write', write: this.#checker.write(key, null) });
        break;
      case 4:
        view.command = REQUEST.PING;
        this.#asked.set(seq, { kind: 'own', command: REQUEST.PING });
        break;
      default:
        view.command = REQUEST.METRICS;
        this.#asked.set(seq, { kind: 'own', command: REQUEST.METRICS });
    }
    writeRequest(this.#writer, view);
  }

  #take(row: number): void {
    const reader = this.#reader;
    const seq = reader.seq[row]!;
    if (seq === 0 && !this.#isWelcome) {
      this.#greeted(row);
      return;
    }
    const asked = this.#asked.get(seq);
    if (asked === undefined) wrong('a reply without a request');
    const [next] = this.#asked.keys();
    if (!this.#hasFeature(FEATURE.COMPLETION_ORDER) && seq !== next) wrong('a reply out of order');
    this.#asked.delete(seq);
    this.#answered(asked, row);
  }

  /** A redirect must name another node. */
  #redirected(address: string): void {
    if (!this.#hasFeature(FEATURE.REDIRECT)) wrong('redirected without the REDIRECT feature');
    // A node keeps its port when it moves.
    if (!/^(node|host\d+):[1-7]$/.test(address)) wrong(`redirected to ${address}`);
    if (address.endsWith(`:${this.#plan.node}`)) wrong('redirected to the same node');
  }

  #hasFeature(feature: number): boolean {
    return ((this.#features ?? 0) & feature) !== 0;
  }

  /** The node must answer HELLO with WELCOME. */
  #greeted(row: number): void {
    const isAsked = this.#features !== null;
    if (!isAsked || this.#reader.command[row] !== REPLY.WELCOME) {
      wrong('HELLO and WELCOME do not match');
    }
    this.#isWelcome = true;
  }

  #answered(asked: Asked, row: number): void {
    const reader = this.#reader;
    const command = reader.command[row]!;
    if (asked.kind === 'own') {
      const wanted = asked.command === REQUEST.PING ? REPLY.PONG : REPLY.METRICS;
      if (command !== wanted) wrong(`reply ${command} to request ${asked.command}`);
    } else if (reader.status[row] === NO_STATUS) this.#refused(asked, row);
    else this.#served(asked, row);
  }

  #served(asked: Exclude<Asked, { kind: 'own' }>, row: number): void {
    this.served++;
    if (asked.kind === 'write') asked.write.outcome = 'done';
    else asked.read.shown = this.#shown(row);
  }

  #shown(row: number): string | null {
    const status = this.#reader.status[row];
    if (status === STATUS.NOT_FOUND) return null;
    if (status !== STATUS.VALUE) wrong(`status ${status} of a read`);
    return decodeUtf8(this.#reader.value(row));
  }

  #refused(asked: Asked, row: number): void {
    const isRedirect = this.#reader.command[row] === REPLY.REDIRECT;
    const refusal = isRedirect ? null : readRefusal(this.#reader, row);
    const code = refusal?.code ?? null;
    checkRefusal(code, refusal?.outcome);
    if (isRedirect) this.#redirected(decodeUtf8(this.#reader.value(row)));
    else if (!LIMITS.has(code!)) {
      this.refusal ??= code;
      const isStale = asked.kind === 'read' && asked.read.isStale;
      const mayGoElsewhere = isStale || this.#hasFeature(FEATURE.REDIRECT);
      this.isOnlySentElsewhere &&= code === 'UNAVAILABLE' && mayGoElsewhere;
    }
    if (asked.kind === 'write' && isWithoutEffect(code)) asked.write.outcome = 'refused';
  }
}

/** Null: a redirect. */
const isWithoutEffect = (code: string | null): boolean =>
  code === null || (isErrorCode(code) && errorRow(code).outcome === 'not-applied');

function wrong(what: string): never {
  violate('program-order', `a burst: ${what}`);
}
