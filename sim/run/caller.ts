import type { NodeId } from '../../src/base/units.ts';
import { encodeCommands, RespReader, type RespReply } from '../../src/core/protocol/resp/client.ts';
import { violate } from '../check/online/violate.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import type { ClientConnection } from '../world/net-clients.ts';
import type { ClientSink, CloseReason } from '../world/net-connection.ts';

/** A client gives a connection up if a reply takes this long. */
const PATIENCE_MS = 8_000;

/** A connection whose replies go to the handlers of their requests, in order. */
export class Caller implements ClientSink {
  isOver = false;
  /** Null: it is open, or the client has closed it. */
  closedFor: CloseReason | null = null;
  readonly connection: ClientConnection;
  onPush: (reply: RespReply) => boolean = () => false;
  #isConnected = false;
  readonly #waiting: { readonly sentUs: number; handle(reply: RespReply): void }[] = [];
  readonly #reader = new RespReader();
  readonly #scenario: Scenario;

  constructor(scenario: Scenario, node: NodeId, name = 'pubsub') {
    this.#scenario = scenario;
    this.connection = scenario.world.net.connect(node, name, this);
  }

  get isIdle(): boolean {
    return this.#isConnected && !this.isOver && this.#waiting.length === 0;
  }

  get isOverdue(): boolean {
    const now = this.#scenario.nowUs();
    return now - (this.#waiting[0]?.sentUs ?? now) > PATIENCE_MS * 1_000;
  }

  send(words: readonly string[], handle: (reply: RespReply) => void = () => {}): void {
    this.#waiting.push({ sentUs: this.#scenario.nowUs(), handle });
    this.connection.send(encodeCommands([words]));
  }

  connected(): void {
    this.#isConnected = true;
  }

  received(bytes: Uint8Array): void {
    for (const reply of this.#reader.receive(bytes)) {
      if (this.isOver || this.onPush(reply)) continue;
      const request = this.#waiting.shift();
      if (request === undefined) violate('delivery', 'a reply comes without a request');
      request.handle(reply);
    }
  }

  closed(reason: CloseReason): void {
    this.closedFor = reason;
    this.isOver = true;
  }

  disconnect(): void {
    if (!this.isOver) this.connection.close(false);
    this.isOver = true;
  }
}
