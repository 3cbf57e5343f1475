/**
 * Checks that a deposed leader does not serve a stale read.
 *
 * It connects to the leader, and writes and reads the first value before the fault. So the leader
 * has lent the connection to its reader. After the leader is cut off, it writes the second value
 * through another node. Then it sends the read to the old leader.
 */

import type { Cluster } from '../harness/cluster.ts';
import { type Answer, Connection } from '../harness/connection.ts';
import { demand } from '../harness/verdict.ts';
import type { Load } from './load.ts';
import { getOf, putOf, record, viewOf } from './requests.ts';

const TIMEOUT_MS = 12_000;
const TRIES_MAX = 40;

export class Marker {
  readonly #key: string;
  readonly #load: Load;
  readonly #atLeader: Connection;
  readonly #elsewhere: Connection;

  private constructor(key: string, load: Load, connections: readonly [Connection, Connection]) {
    this.#key = key;
    this.#load = load;
    [this.#atLeader, this.#elsewhere] = connections;
  }

  static async place(
    cluster: Cluster,
    load: Load,
    { name, leader }: { readonly name: string; readonly leader: number },
  ): Promise<Marker> {
    const [other] = cluster.others(leader);
    const atLeader = await Connection.open(cluster.address(leader), TIMEOUT_MS);
    const elsewhere = await Connection.open(cluster.address(other!), TIMEOUT_MS);
    demand(typeof atLeader !== 'string' && typeof elsewhere !== 'string', 'no connection');
    const key = `${cluster.name}.marker.${name}`;
    const marker = new Marker(key, load, [atLeader, elsewhere]);
    await marker.#write('first');
    await marker.#read('first');
    return marker;
  }

  /** Writes the second value through the new leader. */
  async move(): Promise<void> {
    await this.#write('second');
  }

  /** Sends the read to the old leader now. Resolves to a description of the outcome. */
  ask(): Promise<string> {
    return this.#read('second');
  }

  close(): void {
    this.#atLeader.close();
    this.#elsewhere.close();
  }

  async #read(expected: string): Promise<string> {
    const action = getOf(this.#key);
    const asked = this.#load.recorder.call(`${this.#key}-reader`, action.key, action.call);
    const answer = await this.#atLeader.request(viewOf(action));
    const { fate, result } = record(this.#load.recorder, asked, answer);
    demand(fate !== 'answered' || result === expected, `a stale read: ${result}`);
    return fate === 'answered' ? 'the new value' : describeAnswer(answer);
  }

  /** Retries until the write is acknowledged. A refused attempt was not applied. */
  async #write(value: string): Promise<void> {
    const { recorder } = this.#load;
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      const action = putOf(this.#key, value);
      const asked = recorder.call(`${this.#key}-writer`, action.key, action.call);
      const { fate } = record(recorder, asked, await this.#elsewhere.request(viewOf(action)));
      if (fate === 'answered') return;
    }
    demand(false, `the marker cannot be set to its ${value} value`);
  }
}

const describeAnswer = (answer: Answer): string =>
  answer.kind === 'failure' ? `refused: ${answer.code}` : answer.kind;
