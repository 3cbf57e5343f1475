/** A scripted client of etcd's API: one gRPC connection to one node. */
import type { NodeId } from '../../src/base/units.ts';
import { latin1, latin1Bytes } from '../../src/core/commands/arguments.ts';
import type { Draft, Message, MessageName } from '../../src/core/protocol/grpc/messages.ts';
import { METHOD, type MethodName } from '../../src/core/protocol/grpc/methods.ts';
import { decodeMessage, encodeMessage } from '../../src/core/protocol/grpc/objects.ts';
import { GrpcClient } from '../workloads/etcd/grpc-client.ts';
import type { ClientConnection } from '../world/net-clients.ts';
import type { Scenario } from './scenario.ts';

interface Stems {
  RangeStream: 'Range';
  Compact: 'Compaction';
  Observe: 'Leader';
  HealthWatch: 'HealthCheck';
}
type Stem<Name> = Name extends keyof Stems ? Stems[Name] : Name;
type RequestOf<Name extends MethodName> = Draft<`${Stem<Name>}Request` & MessageName>;
type ResponseOf<Name extends MethodName> = Message<
  `${Name extends 'RangeStream' ? Name : Stem<Name>}Response` & MessageName
>;

export const bytes = latin1Bytes;

/** The keys that start with the text. */
export const under = (prefix: string) => ({
  key: bytes(prefix),
  rangeEnd: bytes(
    prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1),
  ),
});

export const pairOf = (kv: Message<'KeyValue'> | null): string =>
  `${latin1(kv!.key)}=${latin1(kv!.value)}`;

export class ScriptedCall<Name extends MethodName> {
  readonly responses: ResponseOf<Name>[] = [];
  /** Null: it is open. Empty: it has succeeded. */
  error: string | null = null;
  readonly name: Name;
  readonly id: number;
  readonly #client: ScriptedEtcdClient;

  constructor(client: ScriptedEtcdClient, name: Name) {
    this.#client = client;
    this.name = name;
    this.id = client.grpc.start(METHOD[name], client.headers);
  }

  send(request: RequestOf<Name>): this {
    const { request: type, shape } = METHOD[this.name];
    this.#client.grpc.send(
      this.id,
      encodeMessage(type, request as Draft<MessageName>),
      shape !== 'streams',
    );
    this.#client.flush();
    return this;
  }

  cancel(): void {
    this.#client.grpc.cancel(this.id);
    this.#client.flush();
  }

  stall(isStalled: boolean): void {
    this.#client.grpc.stall(this.id, isStalled);
    this.#client.flush();
  }

  /** Waits for a response. It throws if the call ends first. */
  next(): ResponseOf<Name> {
    const { scenario } = this.#client;
    scenario.until(() => this.responses.length > 0 || this.error !== null);
    scenario.check(this.responses.length > 0, `${this.name} has ended: ${this.error}`);
    return this.responses.shift()!;
  }

  /** Waits for its end, and returns the error's text. */
  end(): string {
    this.#client.scenario.until(() => this.error !== null);
    return this.error!;
  }
}

export class ScriptedEtcdClient {
  readonly scenario: Scenario;
  readonly grpc = new GrpcClient();
  /** For the calls that follow. */
  readonly headers: { token?: string; needsLeader?: boolean; timeout?: string } = {};
  readonly #connection: ClientConnection;
  readonly #calls = new Map<number, ScriptedCall<MethodName>>();

  constructor(scenario: Scenario, node: number) {
    this.scenario = scenario;
    this.#connection = scenario.world.net.connect(node as NodeId, 'etcd', {
      received: (received) => this.#receive(received),
      closed: () => {
        for (const call of this.#calls.values()) call.error ??= 'closed';
      },
    });
    scenario.until(() => this.#connection.isConnected);
  }

  #receive(received: Uint8Array): void {
    for (const event of this.grpc.receive(received)) {
      const call = this.#calls.get(event.id)!;
      if (event.kind === 'end') call.error = event.text;
      else call.responses.push(decodeMessage(METHOD[call.name].response, event.bytes) as never);
    }
    this.flush();
  }

  flush(): void {
    const output = this.grpc.take();
    if (output.length > 0) this.#connection.send(output);
  }

  start<Name extends MethodName>(name: Name, request: RequestOf<Name>): ScriptedCall<Name> {
    const call = new ScriptedCall(this, name);
    this.#calls.set(call.id, call as unknown as ScriptedCall<MethodName>);
    return call.send(request);
  }

  ask<Name extends MethodName>(name: Name, request: RequestOf<Name>): ResponseOf<Name> {
    return this.start(name, request).next();
  }

  /** Returns the revision. */
  put(key: string, value: string, lease = 0n): number {
    return this.ask('Put', { key: bytes(key), value: bytes(value), lease }).header!.revision;
  }

  list(prefix: string, serializable = false): string[] {
    return this.ask('Range', { ...under(prefix), serializable }).kvs.map(pairOf);
  }

  /** Waits until it is created. */
  watch(createRequest: Draft<'WatchCreateRequest'>): ScriptedCall<'Watch'> {
    const call = this.start('Watch', { createRequest });
    const { canceled, cancelReason } = call.next();
    this.scenario.check(!canceled, `the watch is refused: ${cancelReason}`);
    return call;
  }
}
