/** The programs that run while groups move: one writes new keys, two count, and two scan. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { ConnectionLost, RespConnection } from '../../../src/client/resp-connection.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Site } from '../harness/site.ts';
import { sized } from '../harness/size.ts';
import { PATIENCE_MS } from './placement.ts';

/** Enough to have some in every group. */
const COUNTERS = 48;
const REST_MS = 50;
const FILL_BATCH = 1000;

const keyOf = (at: number): string => `key:${at}`;
const contentOf = (at: number): string => `${at} `.padEnd(200, '.');
const counterOf = (at: number): string => `counter:${at}`;
const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, at) => from + at);

export class Load {
  /** The keys below this number are acknowledged. */
  written = 0;
  readonly #site: Site;
  readonly #client: ApexClient;
  readonly #over = new AbortController();
  readonly #running: Promise<void>[] = [];
  #rounds = 0;
  #scans = 0;
  /** Of the Redis client: what it has seen counted, and the increments with an unknown outcome. */
  readonly #redis = range(0, COUNTERS).map(() => ({ sum: 0, inDoubt: 0 }));
  readonly #redisErrors: string[] = [];

  constructor(site: Site) {
    this.#site = site;
    this.#client = site.connect({ timeoutMs: PATIENCE_MS });
    site.fixture.defer(() => this.#over.abort());
  }

  /** It first writes this many keys. */
  async start(keys: number): Promise<void> {
    while (this.written < keys) await this.#write(FILL_BATCH);
    const [restMs, scanRestMs] = sized([3 * REST_MS, 600], [REST_MS, 1500]);
    this.#repeat(restMs, () => this.#write(5));
    this.#repeat(restMs, () => this.#count());
    this.#repeat(4 * restMs, (turn) => this.#withRedis(turn, (it) => this.#countByRedis(it)));
    this.#repeat(scanRestMs, (turn) =>
      turn % 2 === 0 ? this.#scan() : this.#withRedis(turn >> 1, (it) => this.#scanByRedis(it)),
    );
  }

  /** Rejects as soon as one of the programs has failed. */
  get failure(): Promise<never> {
    return Promise.all(this.#running).then(() => new Promise<never>(() => {}));
  }

  /** Ends the programs, and reads everything back. */
  async stop(): Promise<string> {
    this.#over.abort();
    await Promise.all(this.#running);
    await this.#scan();
    for (let from = 0; from < this.written; from += FILL_BATCH) {
      const numbers = range(from, Math.min(from + FILL_BATCH, this.written));
      const values = await Promise.all(numbers.map((at) => this.#client.get(keyOf(at))));
      assert.deepEqual(values, numbers.map(contentOf));
    }
    for (const [at, { sum, inDoubt }] of this.#redis.entries()) {
      assert.equal(await this.#client.get(counterOf(at)), `${this.#rounds}`, counterOf(at));
      const unseen = Number(await this.#client.get(`redis:${at}`)) - sum;
      assert(unseen >= 0 && unseen <= inDoubt, `redis:${at} is ${sum + unseen}, not ${sum}`);
    }
    const redis = this.#redis.reduce((total, { sum }) => total + sum, 0);
    const errors = [...Map.groupBy(this.#redisErrors, (text) => text.replace(/\d+/g, 'N'))]
      .map(([text, all]) => `\n      ${all.length} times ${text}`)
      .join('');
    return (
      `${this.written} keys, ${COUNTERS * this.#rounds} exact increments, ${this.#scans} complete scans; ` +
      `a Redis client counted to ${redis} and saw ${this.#redisErrors.length} errors${errors}`
    );
  }

  /** All keys of the cluster, by a scan. It must agree with the cluster's own count. */
  async count(): Promise<number> {
    const keys = new Set<string>();
    for await (const key of this.#client.scan()) keys.add(key);
    assert.equal(await this.#client.count(), keys.size);
    return keys.size;
  }

  #repeat(restMs: number, work: (turn: number) => Promise<void>): void {
    const running = (async () => {
      for (let turn = 0; !this.#over.signal.aborted; await sleep(restMs)) await work(turn++);
    })();
    running.catch(() => {});
    this.#running.push(running);
  }

  async #write(count: number): Promise<void> {
    const numbers = range(this.written, this.written + count);
    await Promise.all(numbers.map((at) => this.#client.put(keyOf(at), contentOf(at))));
    this.written += count;
  }

  async #count(): Promise<void> {
    const all = range(0, COUNTERS);
    const sums = await Promise.all(all.map((at) => this.#client.increment(counterOf(at), 1)));
    this.#rounds++;
    assert.deepEqual(sums.map(Number), Array(COUNTERS).fill(this.#rounds));
  }

  async #scan(): Promise<void> {
    const [before, keys] = [this.written, new Set<string>()];
    for await (const key of this.#client.scan({ prefix: 'key:' })) keys.add(key);
    this.#checkScan('the library', before, keys);
  }

  #checkScan(who: string, before: number, keys: ReadonlySet<string>): void {
    const missing = range(0, before).filter((at) => !keys.has(keyOf(at)));
    assert.equal(missing.length, 0, `a scan of ${who} lacks ${missing.length} of ${before} keys`);
    this.#scans++;
  }

  /** Each turn asks another node, which may be down. */
  async #withRedis(turn: number, work: (connection: RespConnection) => Promise<void>) {
    const { ids, cluster } = this.#site;
    const address = cluster.address(ids[turn % ids.length]!);
    const connection = new RespConnection(address, { timeoutMs: PATIENCE_MS });
    try {
      if (textOf(await connection.call('PING')) === 'PONG') await work(connection);
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error;
    } finally {
      connection.close();
    }
  }

  async #countByRedis(connection: RespConnection): Promise<void> {
    for (const counter of this.#redis) counter.inDoubt++;
    const replies = await connection.pipeline(this.#redis.map((_, at) => ['INCR', `redis:${at}`]));
    for (const [at, reply] of replies.entries()) {
      const [counter, text] = [this.#redis[at]!, textOf(reply)!];
      if (reply.kind === '-') {
        this.#redisErrors.push(text);
        // Any other error says that nothing was applied, and the sums check that.
        if (!text.startsWith('UNCERTAIN')) counter.inDoubt--;
        continue;
      }
      const added = Number(text) - counter.sum;
      assert(added >= 1 && added <= counter.inDoubt, `redis:${at}: ${text} follows ${counter.sum}`);
      counter.sum += added;
      counter.inDoubt -= added;
    }
  }

  /** An error ends the scan. Only one that reaches its end must be complete. */
  async #scanByRedis(connection: RespConnection): Promise<void> {
    const [before, keys] = [this.written, new Set<string>()];
    let cursor = '0';
    do {
      const page = await connection.call('SCAN', cursor, 'MATCH', 'key:*', 'COUNT', '1000');
      if (page.kind === '-') return void this.#redisErrors.push(textOf(page)!);
      cursor = textOf(page.items[0]!)!;
      for (const key of page.items[1]!.items) keys.add(textOf(key)!);
    } while (cursor !== '0');
    this.#checkScan('a Redis client', before, keys);
  }
}
