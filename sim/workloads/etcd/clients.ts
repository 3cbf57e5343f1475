/**
 * Clients of etcd's API, over HTTP/2. They move from node to node, and their watchers resume there.
 * check/etcd-replies.ts and check/etcd-watches.ts judge what arrives.
 */

import { CATALOG_GROUP } from '../../../src/core/types.ts';
import { pauseOf } from '../../../src/node/replication/log-clock.ts';
import { EtcdReplies } from '../../check/etcd-replies.ts';
import { EtcdWatchCheck } from '../../check/etcd-watches.ts';
import type { ReferenceEtcd } from '../../check/reference/etcd/store.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { EtcdConnection, type EtcdWorkload } from './connection.ts';
import { RandomRequests } from './random-requests.ts';

const ETCD_EVENT = eventKind('etcd');
/** The time that leases get to end. */
const END_MS = 20_000;
/** Mean intervals between the steps of these clients. 0: the run has none. */
const INTERVALS_MS = [0, 8, 30, 80];
const CLIENTS = 3;
const STEPS_MAX = 1000;
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), prevKv: true, filters: [] };

interface Client {
  connection: EtcdConnection | null;
  readonly watchers: readonly EtcdWatchCheck[];
}

export class EtcdClients {
  readonly counts = { replies: 0, events: 0, progress: 0 };
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  /** Null until the cluster has formed. */
  #workload: EtcdWorkload | null = null;
  #clients: Client[] = [];
  #stepsLeft = STEPS_MAX;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream('etcd');
  }

  start(meanMs = this.#stream.pick(INTERVALS_MS)): void {
    const { scheduler } = this.#scenario.world;
    recur({ scheduler, kind: ETCD_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.#stepsLeft === 0) return 'over';
      this.#step();
      return 'again';
    });
  }

  end(): void {
    this.#stepsLeft = 0;
    for (const { connection } of this.#clients) connection?.resume();
  }

  /** Once the nodes work again, each of their watchers catches up or is ended, and all leases end. */
  finish(isLive: boolean): void {
    const scenario = this.#scenario;
    const connections = this.#clients.flatMap(({ connection }) => connection ?? []);
    const awaited = connections.filter((it) => scenario.reachable.includes(it.node) && !it.isSlow);
    const isServed = ({ isOver, running }: EtcdConnection): boolean =>
      isOver || [...running.values()].every(({ isCurrent }) => isCurrent);
    if (isLive && this.#workload !== null) {
      const { leases } = scenario.cluster.reference(CATALOG_GROUP)!.etcd;
      const options = { stepUs: 50_000 };
      scenario.check(
        scenario.wait(() => leases.size === 0, { ...options, ms: END_MS + this.#pauseMs() }),
        "a lease of etcd's API never ends",
      );
      const isDone = scenario.wait(() => awaited.every(isServed), options);
      scenario.check(isDone, "a watcher of etcd's API neither catches up nor is ended", 'watch');
    }
    for (const connection of connections) connection.disconnect();
  }

  /** Log time pauses while a voter is gone and another's clock is behind (ADR 0039). */
  #pauseMs(): number {
    const { cluster, reachable } = this.#scenario;
    const pauses = reachable.map((id) => {
      const node = cluster.node(id)?.state;
      const group = node?.groups.find((it) => it.id === CATALOG_GROUP);
      return node === undefined || !group?.raft.leading ? 0 : pauseOf(node, group);
    });
    return Math.max(0, ...pauses);
  }

  #step(): void {
    const reference = this.#scenario.cluster.reference(CATALOG_GROUP);
    if (reference === null) return;
    this.#workload ??= this.#begin(reference.etcd);
    this.#stepsLeft--;
    const client = this.#stream.pick(this.#clients);
    if (client.connection?.isOver === false) client.connection.step();
    else client.connection = new EtcdConnection(this.#workload, client.watchers);
  }

  #begin(reference: ReferenceEtcd): EtcdWorkload {
    const stream = this.#stream;
    const requests = new RandomRequests(stream, 'e', stream.pick([2, 8]));
    this.#clients = Array.from({ length: CLIENTS }, () => {
      const filters = stream.pick([[], [], [0], [1]]);
      const scope = { ...requests.watchedRange(), prevKv: stream.permille(500), filters };
      const watchers = [ALL_KEYS, scope].map(
        (it) => new EtcdWatchCheck(reference, it, stream.below(3)),
      );
      return { connection: null, watchers };
    });
    const { faults } = this.#scenario.world;
    const replies = new EtcdReplies(reference, () => faults.of('small-memory') > 0);
    return { scenario: this.#scenario, stream, requests, replies, counts: this.counts };
  }
}
