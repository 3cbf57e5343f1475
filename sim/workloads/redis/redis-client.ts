/**
 * A client that speaks Redis' protocol: pipelines in RESP2 and RESP3, as arrays and inline, cut at
 * random bytes.
 *
 * It knows only what a Redis client can know. An error that starts with UNCERTAIN, or a lost
 * connection, leaves the outcome unknown. After any other error the command must not have run. After
 * an error that clients retry by themselves, no later write of its pipeline may run.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { latin1, latin1Bytes } from '../../../src/core/commands/arguments.ts';
import {
  encodeCommands,
  RespReader,
  type RespReply,
  textOf,
} from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../../run/cluster.ts';
import { recur } from '../../run/recur.ts';
import type { ClientConnection } from '../../world/net-clients.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import type { History } from '../replies/history.ts';
import { LockWatchers } from './lock-watchers.ts';
import { type RedisRequest, RedisRequests, wrong } from './redis-requests.ts';

const REDIS_EVENT = eventKind('redis');
/** Bounds the client's share of a run's cost. */
const REQUESTS_MAX = 600;
const IN_FLIGHT_MAX = 24;
const REFUSALS = /^(LOADING|CLUSTERDOWN|TRYAGAIN|REFUSED|OOM|MISCONF) /;

const RETRIED = /^(LOADING|CLUSTERDOWN|TRYAGAIN) /;
const WRITES = /^(SET|DEL|INCR|APPEND)/;

export interface RedisClientOptions {
  readonly name: string;
  readonly cluster: Cluster;
  readonly nodes: readonly NodeId[];
  readonly history: History;
  readonly nextOrder: () => number;
  /** It sends little but GET and MGET, so that a node's reader answers it. */
  readonly isReading: boolean;
  /** It sends only the commands of lock-watchers.ts. */
  readonly watchesLocks?: boolean;
}

/** What the client knows about its current connection. */
interface Conversation {
  readonly connection: ClientConnection;
  readonly reader: RespReader;
  readonly order: number;
  readonly asked: RedisRequest[];
  /** For the last request of each pipeline: whether the pipeline was sent in one piece. */
  readonly ends: Map<RedisRequest, boolean>;
  /** The word of a refusal earlier in the current pipeline, if that was sent whole. */
  retriedWord: string | null;
  /** When the connection last made progress. */
  activeAtMs: number;
  /** The end of the last pipeline, which is held back for a moment. */
  unsent: string;
}

export class RedisClient {
  readonly #options: RedisClientOptions;
  readonly #stream: Stream;
  readonly #requests: RedisRequests;
  readonly #lockWatchers: LockWatchers | null;
  #conversation: Conversation | null = null;
  #requestsLeft = REQUESTS_MAX;
  #isOver = false;

  constructor(options: RedisClientOptions) {
    const { name, cluster, history } = options;
    this.#options = options;
    this.#stream = cluster.world.streams.stream(`redis:${name}`);
    const { keys } = cluster.config.workload;
    const order = (): number => this.#conversation!.order;
    this.#requests = new RedisRequests({ name, stream: this.#stream, history, keys, order });
    const ofLocks = { name, stream: this.#stream, order, probes: cluster.probes };
    this.#lockWatchers = options.watchesLocks === true ? new LockWatchers(ofLocks) : null;
  }

  /** Acts about every `meanMs`; never if that is 0. */
  start(meanMs: number): void {
    const { scheduler } = this.#options.cluster.world;
    recur({ scheduler, kind: REDIS_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.#isOver) return 'over';
      this.#act();
      return 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    this.#drop();
  }

  #act(): void {
    const { world, config } = this.#options.cluster;
    const talk = this.#conversation;
    if (talk === null) this.#connect();
    else if (talk.unsent !== '') this.#send(talk, '');
    else if (
      talk.connection.isConnected &&
      talk.asked.length < IN_FLIGHT_MAX &&
      this.#requestsLeft > 0
    ) {
      this.#ask(talk);
    } else if (world.elapsedMs() - talk.activeAtMs > config.workload.patienceMs) this.#drop();
  }

  #connect(): void {
    if (this.#requestsLeft <= 0) return;
    const { cluster, nodes, name, nextOrder } = this.#options;
    const talk: Conversation = {
      connection: cluster.world.net.connect(this.#stream.pick(nodes), name, {
        received: (bytes) => this.#receive(talk, bytes),
        closed: () => this.#drop(),
      }),
      reader: new RespReader(),
      order: nextOrder(),
      asked: [],
      ends: new Map(),
      retriedWord: null,
      activeAtMs: cluster.world.elapsedMs(),
      unsent: '',
    };
    this.#conversation = talk;
  }

  #drop(): void {
    const talk = this.#conversation;
    if (talk === null) return;
    this.#conversation = null;
    if (!talk.connection.isClosed) talk.connection.close(this.#stream.permille(500));
    for (const { pending } of talk.asked)
      for (const call of pending) this.#options.history.lost(call);
  }

  #ask(talk: Conversation): void {
    const stream = this.#stream;
    const { isReading } = this.#options;
    const requests: RedisRequest[] = [];
    if (stream.permille(50)) {
      const words = ['HELLO', stream.pick(['2', '3'])];
      requests.push({ words, pending: [], served: () => {} });
    }
    for (let n = stream.between(1, 3); n > 0; n--) {
      if (this.#lockWatchers !== null) requests.push(...this.#lockWatchers.draw());
      else requests.push(...(isReading ? this.#requests.drawRead() : this.#requests.draw()));
    }
    let text = '';
    for (const request of requests) {
      const { words } = request;
      const isInline = stream.permille(isReading ? 20 : 100);
      text += isInline ? `${words.join(' ')}\r\n` : latin1(encodeCommands([words]));
      talk.asked.push(request);
    }
    this.#requestsLeft -= requests.length;
    const cut = stream.permille(isReading ? 150 : 300)
      ? stream.between(1, text.length)
      : text.length;
    talk.ends.set(requests.at(-1)!, cut === text.length);
    talk.unsent = text.slice(0, cut);
    this.#send(talk, text.slice(cut));
  }

  /** Sends what is held back, and holds back `next`. */
  #send(talk: Conversation, next: string): void {
    talk.connection.send(latin1Bytes(talk.unsent));
    talk.unsent = next;
  }

  #receive(talk: Conversation, bytes: Uint8Array): void {
    talk.activeAtMs = this.#options.cluster.world.elapsedMs();
    for (const reply of talk.reader.receive(bytes)) {
      const request = talk.asked.shift() ?? wrong('a reply without a request');
      checkRetries(talk, request, reply);
      if (reply.kind === '-') this.#failed(request, reply);
      else request.served(reply);
    }
    if (talk.reader.isBroken) wrong('a malformed reply');
  }

  #failed({ words, pending, mayFail }: RedisRequest, reply: RespReply): void {
    const { history } = this.#options;
    const text = textOf(reply)!;
    const isUnknown = text.startsWith('UNCERTAIN ');
    if (!isUnknown && mayFail !== true && !REFUSALS.test(text)) {
      wrong(`${words.join(' ')} is refused with ${text}`);
    }
    for (const call of pending) {
      if (isUnknown) history.lost(call);
      else history.void(call);
    }
  }
}

function checkRetries(talk: Conversation, request: RedisRequest, reply: RespReply): void {
  const text = textOf(reply) ?? '';
  const mayHaveRun = reply.kind === '-' ? text.startsWith('UNCERTAIN ') : text !== 'QUEUED';
  if (talk.retriedWord !== null && mayHaveRun && WRITES.test(request.words[0]!)) {
    wrong(`${request.words.join(' ')} may have run after ${talk.retriedWord} in its pipeline`);
  }
  if (talk.ends.delete(request)) talk.retriedWord = null;
  else if (reply.kind === '-' && talk.ends.values().next().value === true) {
    talk.retriedWord ??= RETRIED.exec(text)?.[1] ?? null;
  }
}
