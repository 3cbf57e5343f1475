/**
 * The nine clients of a cluster, three for each node: one without a session, one with a session, and
 * one that only reads. The last stays lent to the native reader.
 */

import type { WorkloadConfig } from '../../../sim/run/config.ts';
import type { Streams } from '../../../sim/world/streams.ts';
import type { Cluster } from '../harness/cluster.ts';
import { Ledger } from './ledger.ts';
import { LoadClient } from './load-client.ts';
import type { Recorder } from './recorder.ts';
import { verify } from './verify.ts';

const CLIENTS = 9;

const WORKLOAD: WorkloadConfig = {
  clients: CLIENTS,
  keys: 6,
  pipeline: 6,
  thinkMs: 40,
  valueBytesMax: 400,
  weights: [30, 0, 25, 6, 10, 8, 6],
  sessionPermille: 500,
  patienceMs: 0,
  dawdlePermille: 0,
  expiringMs: 0,
  roughMs: 0,
  burstMs: 0,
  rudeMs: 0,
};

const READING: WorkloadConfig = { ...WORKLOAD, pipeline: 2, thinkMs: 15, weights: [1] };

export class Load {
  readonly ledger = new Ledger();
  readonly recorder: Recorder;
  readonly #cluster: Cluster;
  readonly #clients: LoadClient[];
  #epoch = 0;
  #touched = new Set<string>();
  #isWorking = false;

  constructor(cluster: Cluster, recorder: Recorder, streams: Streams) {
    this.#cluster = cluster;
    this.recorder = recorder;
    const touched = (key: string) => this.#touched.add(key);
    this.#clients = Array.from({ length: CLIENTS }, (_, at) => {
      const name = `${cluster.name}-${at + 1}`;
      const homeward = [0, 1, 2].map((step) => cluster.address(((at + step) % 3) + 1));
      const isReader = at >= 6;
      return new LoadClient({
        name,
        addresses: homeward,
        usesSession: at >= 3 && !isReader,
        ledgerPermille: isReader ? 0 : 200,
        stream: streams.stream(`client/${name}`),
        workload: isReader ? READING : WORKLOAD,
        recorder,
        ledger: this.ledger,
        touched,
      });
    });
  }

  /** Starts or continues with fresh keys, so that each key's history is short enough to check. */
  work(): void {
    this.#isWorking = true;
    this.#epoch++;
    for (const client of this.#clients) client.work(`${this.#cluster.name}.${this.#epoch}.`);
  }

  /** Stops the clients, then reads back on every node all keys written since the last call. */
  async restAndVerify(): Promise<void> {
    if (!this.#isWorking) return;
    this.#isWorking = false;
    await Promise.all(this.#clients.map((client) => client.rest()));
    const keys = [...this.#touched];
    this.#touched = new Set();
    await verify(this.#cluster, { recorder: this.recorder, ledger: this.ledger, keys });
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}
