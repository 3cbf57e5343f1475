/**
 * Writes to some nodes at short, regular intervals, to measure when writes stop and resume.
 *
 * Each write has its own ledger key and does not wait for earlier ones. Only a write sent after the
 * fault proves that writes have resumed.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../harness/cluster.ts';
import { Connection } from '../harness/connection.ts';
import { demand } from '../harness/verdict.ts';
import type { Load } from './load.ts';
import { putOf, record, viewOf } from './requests.ts';

const EVERY_MS = 20;
const TIMEOUT_MS = 10_000;
const RESUME_WITHIN_MS = 15_000;

interface Acknowledged {
  readonly askedAt: number;
  readonly answeredAt: number;
}

export class Pulse {
  readonly #load: Load;
  readonly #connections: readonly Connection[];
  readonly #name: string;
  readonly #acknowledged: Acknowledged[] = [];
  readonly #loop: Promise<void>;
  #serial = 0;
  #isOver = false;

  private constructor(load: Load, name: string, connections: readonly Connection[]) {
    this.#load = load;
    this.#name = name;
    this.#connections = connections;
    this.#loop = this.#run();
  }

  /** Starts writing to the nodes `ids`. `name` must be unique. */
  static async start(
    cluster: Cluster,
    load: Load,
    { name, ids }: { readonly name: string; readonly ids: readonly number[] },
  ): Promise<Pulse> {
    const connections: Connection[] = [];
    for (const id of ids) {
      const made = await Connection.open(cluster.address(id), TIMEOUT_MS);
      demand(typeof made !== 'string', `node ${id} cannot be reached: ${made}`);
      connections.push(made);
    }
    return new Pulse(load, `${cluster.name}-${name}`, connections);
  }

  /** The time from `sinceMs` until a write sent after it is first acknowledged. */
  async resumed(sinceMs: number): Promise<number> {
    const deadline = performance.now() + RESUME_WITHIN_MS;
    for (;;) {
      const first = this.#acknowledged.find(({ askedAt }) => askedAt >= sinceMs);
      if (first !== undefined) return first.answeredAt - sinceMs;
      demand(performance.now() < deadline, `no write within ${RESUME_WITHIN_MS / 1000} s`);
      await sleep(2);
    }
  }

  /** The longest time without an acknowledgement since `sinceMs`. */
  longestGap(sinceMs: number): number {
    const times = this.#acknowledged
      .map(({ answeredAt }) => answeredAt)
      .filter((at) => at >= sinceMs)
      .sort((left, right) => left - right);
    let longest = 0;
    let last = sinceMs;
    for (const at of [...times, performance.now()]) {
      longest = Math.max(longest, at - last);
      last = at;
    }
    return longest;
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#loop;
    for (const connection of this.#connections) connection.close();
  }

  async #run(): Promise<void> {
    while (!this.#isOver) {
      for (const connection of this.#connections) if (connection.isOpen) this.#beat(connection);
      await sleep(EVERY_MS);
    }
  }

  #beat(connection: Connection): void {
    const { recorder, ledger } = this.#load;
    const value = `${this.#name}.${++this.#serial}`;
    const action = putOf(`ledger.${value}`, value);
    const asked = recorder.call(this.#name, action.key, action.call);
    const askedAt = performance.now();
    ledger.uncertain.set(action.key, value);
    void connection.request(viewOf(action)).then((answer) => {
      const { fate } = record(recorder, asked, answer);
      if (fate !== 'lost') ledger.uncertain.delete(action.key);
      if (fate !== 'answered') return;
      ledger.acknowledged.set(action.key, value);
      this.#acknowledged.push({ askedAt, answeredAt: performance.now() });
    });
  }
}
