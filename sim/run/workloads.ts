/**
 * The workloads of a seeded run, by name. A wide seed has all of them, and each draws its own pace.
 * A dense seed has two or three at a high rate, and a shrunk run has those that its failure needs.
 *
 * They start, end and finish in the order of the table, which a seed's course depends on.
 */

import type { Scenario } from '../scenarios/scenario.ts';
import { startCombinedFeatures } from '../workloads/entries/combined-features.ts';
import { EdgeCaseCommands } from '../workloads/entries/edge-case-commands.ts';
import { ExpiringKeys } from '../workloads/entries/expiring-keys.ts';
import { MixedFeatures } from '../workloads/entries/mixed-features.ts';
import { startSearchIndexes } from '../workloads/entries/search-indexes.ts';
import { EtcdClients } from '../workloads/etcd/clients.ts';
import { Bursts } from '../workloads/native/bursts.ts';
import { CallClient } from '../workloads/native/call-client.ts';
import { MalformedClients } from '../workloads/native/malformed-requests.ts';
import { SearchClient } from '../workloads/native/search-client.ts';
import { TransactionClient } from '../workloads/native/transaction-client.ts';
import { CacheClients } from '../workloads/redis/cache-clients.ts';
import { ConnectionPairs } from '../workloads/redis/connection-pairs.ts';
import { HeavyClients } from '../workloads/redis/heavy-clients.ts';
import { PieceClients } from '../workloads/redis/piece-clients.ts';
import { PubSubClients } from '../workloads/redis/pubsub-clients.ts';
import { QueueClients } from '../workloads/redis/queue-clients.ts';
import { RedisClient } from '../workloads/redis/redis-client.ts';
import { SettingsClient } from '../workloads/redis/settings-client.ts';
import { SlowReaders } from '../workloads/redis/slow-readers.ts';
import { SpanningClient } from '../workloads/redis/spanning-clients.ts';
import { UserClients } from '../workloads/redis/user-clients.ts';
import { WatchClients } from '../workloads/redis/watch-clients.ts';
import { closeRun } from './closing.ts';
import type { WorkloadName } from './schedule.ts';

/** Mean intervals between a client's transactions in a wide seed. 0: the run has none. */
const TRANSACTION_INTERVALS_MS = [0, 40, 150, 400];
/** The same for CALLs, for Redis clients, and for the Redis client that reads. */
const CALL_INTERVALS_MS = [0, 60, 200, 500];
const REDIS_INTERVALS_MS = [0, 15, 60, 200];
const READING_INTERVALS_MS = [20, 60, 150];

/** A native client that nearly always reads, so that a node's reader answers it. */
const READING = { weights: [30, 0, 1, 1, 0, 0, 0], pipeline: 3, thinkMs: 50 };

/** In a dense seed, the workloads with a fixed pace are this many times faster, and do as much more. */
const HASTE = 10;

interface Clients {
  /** Without an argument, they draw their own pace. */
  start(pace?: number): void;
  end(): void;
  /** Checks what they have seen, once the faults have ended. */
  finish?(isLive: boolean): void;
  /** The requests that the store has answered, if the history lacks them. */
  readonly served?: number;
}

/** `wide` and `dense` are the arguments of `start` in each sort of seed. */
type Row = readonly [name: WorkloadName, clients: Clients, dense?: number, wide?: number];

export class Workloads {
  readonly pieces: PieceClients;
  readonly #scenario: Scenario;
  readonly #mixed: MixedFeatures;
  readonly #cache: CacheClients;
  readonly #rows: readonly Row[];
  readonly #calls: CallClient;
  #isOver = false;

  constructor(scenario: Scenario) {
    const { cluster, workload } = scenario;
    this.#scenario = scenario;
    this.pieces = new PieceClients(scenario);
    this.#mixed = new MixedFeatures(scenario);
    this.#cache = new CacheClients(scenario);
    this.#calls = new CallClient({
      name: 'y0',
      cluster,
      nodes: scenario.reachable,
      mayFlush: false,
    });
    const rows = [...this.#entryRows(), ...this.#featureRows(), ...this.#registerRows()];
    this.#rows = rows.filter(([name]) => this.#has(name));
    if (!this.#has('registers')) return;
    for (let n = 0; n < cluster.config.workload.clients; n++)
      workload.push(scenario.randomClient(`c${n}`));
    if (this.#hasReadingClients()) workload.push(scenario.randomClient('g0', READING));
  }

  get served(): number {
    return this.#rows.reduce((sum, [, { served }]) => sum + (served ?? 0), 0);
  }

  start(): void {
    const { cluster, workload } = this.#scenario;
    for (const client of workload) client.start();
    for (const [, clients, dense, wide] of this.#rows)
      clients.start(cluster.config.dense === null ? wide : dense);
  }

  /** Ends all workloads but `registers`. */
  quieten(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    for (const [name, clients] of this.#rows) if (name !== 'registers') clients.end();
  }

  end(): void {
    for (const [name, clients] of this.#rows)
      if (name === 'registers' || !this.#isOver) clients.end();
    this.#isOver = true;
  }

  finish(isLive: boolean): void {
    for (const [, clients] of this.#rows) clients.finish?.(isLive);
  }

  /** Plays the last entries of a run. Returns whether this run has them. */
  close(): boolean {
    if (!this.#has('closing')) return false;
    closeRun(this.#scenario, this.#mixed, this.#cache);
    return true;
  }

  #has(name: WorkloadName): boolean {
    return this.#scenario.cluster.config.workloads.includes(name);
  }

  /** With several groups, readers get no loans. */
  #hasReadingClients(): boolean {
    const { node, workload } = this.#scenario.cluster.config;
    return node.settings.groupCount === 1 && workload.clients > 1;
  }

  #draw(stream: string, intervalsMs: readonly number[]): number {
    return this.#scenario.world.streams.stream(stream).pick(intervalsMs);
  }

  /** Commands that are proposed at a leader, without a client. */
  #entryRows(): Row[] {
    const { cluster, history, workload } = this.#scenario;
    const { expiringMs, roughMs } = cluster.config.workload;
    const isOver = (): boolean => this.#isOver;
    const mayOwn = (session: number): boolean =>
      [...workload, this.#calls].some((client) => client.mayOwn(session));
    const expiring = new ExpiringKeys(cluster, history);
    const edgeCases = new EdgeCaseCommands(cluster, { mayOwn });
    const until = (it: { isOver: boolean }, start: (pace: number) => void): Clients => ({
      start,
      end: () => {
        it.isOver = true;
      },
    });
    const alone = (start: (pace?: number) => void): Clients => ({ start, end() {} });
    return [
      ['registers', until(expiring, (ms) => expiring.start(ms)), 100, expiringMs],
      ['edge-cases', until(edgeCases, (ms) => edgeCases.start(ms)), 5, roughMs],
      ['scripts', until(edgeCases, (haste) => edgeCases.startScripts(haste)), HASTE, 1],
      ['mixed', alone((haste) => startCombinedFeatures(cluster, isOver, haste)), HASTE / 2],
      ['search', alone((haste) => startSearchIndexes(cluster, isOver, haste)), HASTE],
    ];
  }

  #featureRows(): Row[] {
    const scenario = this.#scenario;
    const { world, reachable: nodes, cluster } = scenario;
    const { workload, isTuned, node } = cluster.config;
    const { connectionsMax } = node.limits;
    const queues = new QueueClients(scenario);
    const pool = new QueueClients(scenario, queues);
    const checked = { cluster, nodes, mayFlush: false };
    const transactionMs = this.#draw('transactions', TRANSACTION_INTERVALS_MS);
    const transactions = ['x0', 'x1'].map(
      (name): Row => [
        'transactions',
        new TransactionClient({ name, ...checked }),
        8,
        transactionMs,
      ],
    );
    return [
      ['floods', new Bursts({ world, nodes }), 300, workload.burstMs],
      ['floods', new HeavyClients(world, nodes), 100],
      ['pubsub', new PubSubClients(scenario), 5],
      ['queues', queues, 5],
      ['queues', pool, 5],
      ...(isTuned ? [['settings', new SettingsClient(scenario), 40] as const] : []),
      ['cache', this.#cache, 2],
      ['mixed', this.#mixed, HASTE / 2],
      ['watches', new WatchClients(scenario), 5],
      ['etcd', new EtcdClients(scenario), 3],
      ['spanning', new SpanningClient(scenario, 's0'), scenario.groups.length > 1 ? 8 : 0],
      ['users', new UserClients(scenario), 8],
      ['search', new SearchClient(scenario, 'f0'), HASTE],
      ['floods', new MalformedClients({ world, nodes, connectionsMax }), 300, workload.rudeMs],
      ...transactions,
      ['calls', this.#calls, 6, this.#draw('calls', CALL_INTERVALS_MS)],
      ['connections', new ConnectionPairs(scenario)],
      ['pieces', this.pieces, 4],
      ['pieces', new SlowReaders(scenario), 4],
    ];
  }

  /** The Redis clients that share the keys and the history of the native ones. */
  #registerRows(): Row[] {
    const scenario = this.#scenario;
    const { cluster, reachable: nodes, history } = scenario;
    const common = { cluster, nodes, history, nextOrder: () => scenario.nextOrder() };
    const client = (name: string, isReading = false, watchesLocks = false): RedisClient =>
      new RedisClient({ name, ...common, isReading, watchesLocks });
    const redisMs = this.#draw('redis', REDIS_INTERVALS_MS);
    const readingMs = this.#draw('reading', READING_INTERVALS_MS);
    const readers = this.#hasReadingClients() ? ['r2'] : [];
    return [
      ...['r0', 'r1'].map((name): Row => ['registers', client(name), 80, redisMs]),
      ...readers.map((name): Row => ['registers', client(name, true), 80, readingMs]),
      ...['r3', 'r4'].map((name): Row => ['locks', client(name, false, true), 5, redisMs]),
    ];
  }
}
