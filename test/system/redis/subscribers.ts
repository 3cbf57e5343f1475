/**
 * A publisher and a subscriber at every node, while nodes fail. Each publisher numbers its messages,
 * and a subscriber must get every acknowledged one, once and in order, until its own node ends.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';

const PIPELINE = 8;
const PAUSE_MS = 20;

class Publisher {
  /** By number. Absent: the outcome is unknown. */
  readonly outcomes = new Map<number, 'published' | 'refused'>();
  sent = 0;
  isPaused = false;
  isStopped = false;
  readonly ended: Promise<void>;

  constructor(cluster: Cluster, id: number) {
    this.ended = this.#run(cluster, id);
  }

  async #run(cluster: Cluster, id: number): Promise<void> {
    let connection = connect(cluster.address(id));
    while (!this.isStopped) {
      const numbers = Array.from({ length: PIPELINE }, () => this.sent++);
      const commands = numbers.map((number) => ['PUBLISH', `from:${id}`, `${number}`]);
      for (const [at, reply] of (await connection.pipeline(commands).catch(() => [])).entries()) {
        if (textOf(reply)!.startsWith('UNCERTAIN')) continue;
        this.outcomes.set(numbers[at]!, reply.kind === ':' ? 'published' : 'refused');
      }
      do await sleep(PAUSE_MS);
      while (this.isPaused && !this.isStopped);
      if (connection.lostBecause !== null) connection = connect(cluster.address(id));
    }
    connection.close();
  }
}

class Subscriber {
  /** By publisher: the first number that it is owed, and those that it got. */
  readonly owedFrom: readonly number[];
  readonly received: number[][];
  readonly connection: RespConnection;

  constructor(connection: RespConnection, publishers: readonly Publisher[]) {
    this.connection = connection;
    this.owedFrom = publishers.map(({ sent }) => sent);
    this.received = publishers.map(() => []);
    void this.#read();
  }

  async #read(): Promise<void> {
    for (let [push] = await this.connection.read(1); push; [push] = await this.connection.read(1)) {
      const [channel, number] = push.items.slice(-2).map(textOf);
      this.received[Number(channel!.slice('from:'.length)) - 1]!.push(Number(number));
    }
  }
}

export class Subscribers {
  readonly #cluster: Cluster;
  readonly #publishers: readonly Publisher[];
  readonly #current = new Map<number, Subscriber>();
  readonly #all: Subscriber[] = [];

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#publishers = cluster.ids.map((id) => new Publisher(cluster, id));
  }

  /**
   * Subscribes at the nodes that were restarted, and waits until every subscriber has new messages
   * of every publisher. The others must have kept their connections.
   */
  async catchUp(restarted: readonly number[]): Promise<void> {
    for (const id of restarted) this.#current.delete(id);
    const marks = this.#publishers.map(({ sent }) => sent);
    await until('every subscriber has new messages', PATIENCE_MS, async () => {
      for (const id of this.#cluster.ids) await this.#keepSubscribed(id);
      const isCurrent = (id: number): boolean =>
        this.#current.get(id)?.received.every((got, at) => (got.at(-1) ?? -1) >= marks[at]!) ===
        true;
      return this.#cluster.ids.every(isCurrent);
    });
  }

  async #keepSubscribed(id: number): Promise<void> {
    const lostBecause = this.#current.get(id)?.connection.lostBecause;
    if (lostBecause === null) return;
    if (lostBecause !== undefined) {
      // On a very slow machine, an election may take longer than a subscriber waits.
      const metrics = (await this.#cluster.get(id, '/metrics')) ?? '';
      const hadReason = /_closed_total\{reason="(no-leader|lagging)"\} [1-9]/.test(metrics);
      demand(hadReason, `the subscriber at node ${id} was lost: ${lostBecause}`);
      this.#current.delete(id);
    }
    const connection = connect(this.#cluster.address(id));
    const reply = await connection.call('PSUBSCRIBE', 'from:*').catch(() => null);
    if (reply?.kind !== '*') return connection.close();
    this.#all.push(new Subscriber(connection, this.#publishers));
    this.#current.set(id, this.#all.at(-1)!);
  }

  /** Lets the log come to rest while `action` runs. */
  async pausing(action: () => Promise<void>): Promise<void> {
    for (const publisher of this.#publishers) publisher.isPaused = true;
    await action();
    for (const publisher of this.#publishers) publisher.isPaused = false;
  }

  async stop(): Promise<void> {
    for (const publisher of this.#publishers) publisher.isStopped = true;
    await Promise.all(this.#publishers.map(({ ended }) => ended));
    for (const { connection } of this.#all) connection.close();
  }

  /** Call it after `stop`. Returns a summary. */
  check(): string {
    let deliveries = 0;
    for (const { received, owedFrom } of this.#all) {
      for (const [at, { outcomes }] of this.#publishers.entries()) {
        const got = received[at]!;
        const fail = (what: string): string => `a subscriber ${what} of publisher ${at + 1}`;
        const once = new Set(got);
        demand(once.size === got.length, fail('got a message twice'));
        demand(
          got.every((number) => outcomes.get(number) !== 'refused'),
          fail('got a refused message'),
        );
        const sure = got.filter((number) => outcomes.has(number));
        demand(
          sure.every((number, n) => n === 0 || number > sure[n - 1]!),
          fail('got messages out of order'),
        );
        for (let number = owedFrom[at]!; number < (sure.at(-1) ?? 0); number++) {
          demand(
            outcomes.get(number) !== 'published' || once.has(number),
            fail(`missed message ${number}`),
          );
        }
        deliveries += got.length;
      }
    }
    return `${this.#all.length} subscribers got ${deliveries} messages once, in order and without a gap`;
  }
}
