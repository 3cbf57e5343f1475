/** The programs that run while the members change: the four libraries, and Redis clients. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Driver } from '../../../clients/conformance/runner/driver.ts';
import {
  get,
  PATIENCE_MS,
  publish,
  RECEIVE,
  subscribe,
  until,
} from '../../../clients/conformance/runner/script.ts';
import type { ClientOptions } from '../../../clients/js/apex_kv.js';
import type { Access } from '../../../src/client/access.ts';
import { openResp } from '../../../src/client/resp-login.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { count } from '../clients/counters.ts';
import { eventually } from '../harness/repeat.ts';
import { hostOf } from './machines.ts';

const REST_MS = 100;

/** One client of a library. It adds to a counter, and has a subscription. */
export class Program {
  readonly name: string;
  readonly #client: Client;
  readonly #over = new AbortController();
  readonly #counted: ReturnType<typeof count>;
  #lastMessage = 0;
  #published = 0;
  #failure: unknown = null;

  private constructor(name: string, client: Client) {
    this.name = name;
    this.#client = client;
    this.#counted = count(client, name, this.#over.signal, REST_MS);
    this.#receive().catch((error) => {
      this.#failure = error;
    });
  }

  static async open(driver: Driver, address: string, options: ClientOptions): Promise<Program> {
    const client = await driver.open([address], { ...options, timeoutMs: PATIENCE_MS });
    await client.must(subscribe([driver.name]));
    return new Program(driver.name, client);
  }

  /** Returns when a message that is published from now on has arrived. */
  async untilServed(): Promise<void> {
    const before = this.#published;
    await until(`a message reaches ${this.name}`, async () => {
      if (this.#failure !== null) throw this.#failure;
      await this.#client.must(publish(this.name, `${++this.#published}`));
      return this.#lastMessage > before;
    });
  }

  /** Checks the counter, and returns it. */
  async stop(): Promise<number> {
    this.#over.abort();
    const { asked, errors } = await this.#counted;
    const sum = await this.#client.must(get(this.name));
    assert.deepEqual({ [this.name]: sum, errors }, { [this.name]: `${asked}`, errors: [] });
    return asked;
  }

  async #receive(): Promise<void> {
    for (;;) {
      const item = await this.#client.must<'gap' | { data: string }>(RECEIVE);
      if (item !== 'gap') this.#lastMessage = Number(`${Buffer.from(item.data, 'hex')}`);
    }
  }
}

export interface Counted {
  readonly sum: number;
  /** Each with its node and time. */
  readonly errors: readonly string[];
}

let redisClients = 0;

/** Sends INCR over one connection, and checks each sum. The returned function ends that. */
export async function redisCounter(id: number, access: Access): Promise<() => Promise<Counted>> {
  const address = { host: hostOf(id), port: 7001 };
  const connection = await eventually(() => openResp(address, access, PATIENCE_MS));
  const words = ['INCR', `redis ${++redisClients}`].map((word) => Buffer.from(word));
  let isOver = false;
  const counting = (async () => {
    const errors: string[] = [];
    for (let sum = 0, inDoubt = 0; ; await sleep(10)) {
      const reply = await connection.call(...words);
      const text = textOf(reply) ?? '';
      if (reply.kind === '-') {
        errors.push(`node ${id} at ${new Date().toISOString()}: ${text.slice(0, 60)}`);
        if (text.startsWith('UNCERTAIN')) inDoubt++;
      } else {
        const unseen = Number(text) - sum - 1;
        assert(unseen >= 0 && unseen <= inDoubt, `at node ${id}, ${text} follows ${sum}`);
        [sum, inDoubt] = [Number(text), inDoubt - unseen];
      }
      if (isOver) return { sum, errors };
    }
  })().finally(() => connection.close());
  counting.catch(() => {});
  return () => {
    isOver = true;
    return counting;
  };
}
