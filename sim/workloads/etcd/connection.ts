/** A connection of a client of etcd's API, with a few open calls and a stream of watchers. */
import type { NodeId } from '../../../src/base/units.ts';
import { GRPC } from '../../../src/core/etcd/errors.ts';
import { KIND } from '../../../src/core/etcd/requests.ts';
import type { Draft, Message } from '../../../src/core/protocol/grpc/messages.ts';
import { METHOD } from '../../../src/core/protocol/grpc/methods.ts';
import { decodeMessage, encodeMessage } from '../../../src/core/protocol/grpc/objects.ts';
import type { EtcdReplies, EtcdRequest, SentRequest } from '../../check/etcd-replies.ts';
import type { EtcdWatchCheck } from '../../check/etcd-watches.ts';
import { violate } from '../../check/online/violate.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { ClientConnection } from '../../world/net-clients.ts';
import type { Stream } from '../../world/streams.ts';
import { GrpcClient, type GrpcEvent } from './grpc-client.ts';
import type { RandomRequests } from './random-requests.ts';

/** By KIND, from 1. */
export const METHODS = [
  ...[METHOD.Range, METHOD.Put, METHOD.DeleteRange, METHOD.Txn, METHOD.Compact, METHOD.LeaseGrant],
  ...[METHOD.LeaseRevoke, METHOD.LeaseKeepAlive, METHOD.LeaseTimeToLive, METHOD.LeaseLeases],
];
const WINDOWS_BYTES = [300, 65_535];
const CALLS_MAX = 4;
const PATIENCE_US = 8_000_000;
const ALL_WATCHERS = -1n;

/** What the clients of a run share. */
export interface EtcdWorkload {
  readonly scenario: Scenario;
  readonly stream: Stream;
  readonly requests: RandomRequests;
  readonly replies: EtcdReplies;
  readonly counts: { replies: number; events: number; progress: number };
}

interface OpenCall {
  readonly sent: SentRequest;
  readonly sentUs: number;
}

export class EtcdConnection {
  readonly node: NodeId;
  /** The watchers that the node has created, by their ids. */
  readonly running = new Map<bigint, EtcdWatchCheck>();
  readonly #workload: EtcdWorkload;
  readonly #watchers: readonly EtcdWatchCheck[];
  readonly #connection: ClientConnection;
  readonly #grpc: GrpcClient;
  readonly #calls = new Map<number, OpenCall>();
  /** The newest revision in a reply to a write. */
  #written = 0;
  /** The call of Watch. 0: there is none. */
  #watchCall = 0;
  #isStalled = false;
  readonly #creating: { readonly watcher: EtcdWatchCheck; readonly written: number }[] = [];

  constructor(workload: EtcdWorkload, watchers: readonly EtcdWatchCheck[]) {
    const { scenario, stream } = workload;
    this.#workload = workload;
    this.#watchers = watchers;
    this.node = stream.pick(scenario.reachable);
    this.#grpc = new GrpcClient(stream.pick(WINDOWS_BYTES));
    this.#connection = scenario.world.net.connect(this.node, 'etcd', {
      received: (bytes) => this.#receive(bytes),
    });
  }

  get isOver(): boolean {
    return this.#connection.isClosed;
  }

  get isSlow(): boolean {
    return this.#connection.isSlowReader();
  }

  step(): void {
    const { scenario, stream, requests } = this.#workload;
    const [oldest] = this.#calls.values();
    const isOverdue = oldest !== undefined && scenario.nowUs() - oldest.sentUs > PATIENCE_US;
    if (isOverdue || this.#grpc.goAway !== null || stream.permille(15)) this.disconnect();
    else if (!this.#connection.isConnected) return;
    else if (stream.permille(250)) this.#stepWatchers();
    else if (this.#calls.size < CALLS_MAX) this.#call(requests.next());
    this.#flush();
  }

  /** From now on it reads all events. */
  resume(): void {
    this.#grpc.stall(this.#watchCall, false);
    this.#flush();
  }

  disconnect(): void {
    this.#connection.close(false);
  }

  #receive(bytes: Uint8Array): void {
    for (const event of this.#grpc.receive(bytes)) {
      if (event.id === this.#watchCall) this.#takeWatch(event);
      else this.#takeReply(event);
    }
    this.#flush();
  }

  #flush(): void {
    if (!this.#connection.isOpen) return;
    const bytes = this.#grpc.take();
    if (bytes.length > 0) this.#connection.send(bytes);
  }

  #call(request: EtcdRequest): void {
    const { scenario, stream, replies } = this.#workload;
    const id = this.#grpc.start(METHODS[request.kind - 1]!, { needsLeader: stream.permille(200) });
    this.#grpc.send(id, request.message, true);
    this.#calls.set(id, { sent: replies.sent(request, this.#written), sentUs: scenario.nowUs() });
  }

  #takeReply(event: GrpcEvent): void {
    const { scenario, stream, requests, replies, counts } = this.#workload;
    const sent = this.#calls.get(event.id)?.sent;
    this.#calls.delete(event.id);
    if (event.kind === 'end') {
      if (sent !== undefined) replies.failed(sent, event);
      return;
    }
    if (sent === undefined) violate('linearizable', 'a call has two replies');
    const revision = replies.succeeded(sent, event.bytes);
    counts.replies++;
    requests.revision = Math.max(requests.revision, revision);
    if (!sent.isWrite) return;
    scenario.cluster.probes.sometimes('etcd-written', true);
    this.#written = Math.max(this.#written, revision);
    if (sent.kind === KIND.LEASE_GRANT)
      requests.lease = decodeMessage('LeaseGrantResponse', event.bytes)!.id;
    if (stream.permille(400)) this.#call(requests.staleRead());
  }

  #stepWatchers(): void {
    const { stream } = this.#workload;
    const begun = [...this.running.values(), ...this.#creating.map(({ watcher }) => watcher)];
    const watcher = this.#watchers.find((each) => !begun.includes(each));
    if (watcher !== undefined) {
      this.#watchCall ||= this.#grpc.start(METHOD.Watch, { needsLeader: stream.permille(500) });
      this.#creating.push({ watcher, written: this.#written });
      const { scope, next: startRevision } = watcher;
      this.#ask({
        createRequest: { ...scope, startRevision, progressNotify: stream.permille(500) },
      });
      if (stream.permille(500)) this.#ask({ progressRequest: {} });
    } else if (stream.permille(this.#isStalled ? 300 : 200)) {
      this.#isStalled = !this.#isStalled;
      this.#grpc.stall(this.#watchCall, this.#isStalled);
    } else if (stream.permille(100))
      this.#ask({ cancelRequest: { watchId: BigInt(stream.below(4)) } });
    else this.#ask({ progressRequest: {} });
  }

  #ask(request: Draft<'WatchRequest'>): void {
    this.#grpc.send(this.#watchCall, encodeMessage('WatchRequest', request), false);
  }

  #takeWatch(event: GrpcEvent): void {
    if (event.kind === 'message') {
      this.#takeResponse(decodeMessage('WatchResponse', event.bytes)!);
      return;
    }
    if (event.code === GRPC.OK) violate('watch', 'a stream of watchers ends without a cause');
    this.#watchCall = 0;
    this.#isStalled = false;
    this.#creating.length = 0;
    this.running.clear();
  }

  #takeResponse(response: Message<'WatchResponse'>): void {
    const { scenario, counts } = this.#workload;
    const { watchId, events, compactRevision } = response;
    const { revision } = response.header!;
    if (response.created) {
      const { watcher, written } = this.#creating.shift() ?? violate('watch', 'created is unasked');
      if (response.canceled) violate('watch', `a watch is refused: ${response.cancelReason}`);
      watcher.created(revision, written);
      this.running.set(watchId, watcher);
    } else if (watchId === ALL_WATCHERS) {
      counts.progress++;
      scenario.cluster.probes.sometimes('etcd-progress', true);
      for (const watcher of this.running.values()) watcher.progress(revision);
    } else {
      const watcher =
        this.running.get(watchId) ?? violate('watch', `watch ${watchId} does not run`);
      counts.events += events.length;
      scenario.cluster.probes.sometimes('etcd-watch-compacted', compactRevision > 0);
      if (response.canceled) this.running.delete(watchId);
      if (compactRevision > 0) watcher.compacted(compactRevision);
      else if (events.length > 0) watcher.events(events);
      else if (!response.canceled) watcher.progress(revision);
    }
  }
}
