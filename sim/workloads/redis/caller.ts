import type { NodeId } from '../../../src/base/units.ts';
import {
  encodeCommands,
  RespReader,
  type RespReply,
} from '../../../src/core/protocol/resp/client.ts';
import { violate } from '../../check/online/violate.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { ClientConnection } from '../../world/net-clients.ts';

/** A client gives a connection up if a reply takes this long. */
const PATIENCE_MS = 8_000;

/** A connection whose replies go to the handlers of their requests, in order. */
export class Caller {
  readonly connection: ClientConnection;
  onPush: (reply: RespReply) => boolean = () => false;
  readonly #waiting: { readonly sentUs: number; handle(reply: RespReply): void }[] = [];
  readonly #reader = new RespReader();
  readonly #scenario: Scenario;

  constructor(scenario: Scenario, node: NodeId, name = 'pubsub', connected = (): void => {}) {
    this.#scenario = scenario;
    this.connection = scenario.world.net.connect(node, name, {
      connected,
      received: (bytes) => this.#receive(bytes),
    });
  }

  get isOver(): boolean {
    return this.connection.isClosed;
  }

  get isIdle(): boolean {
    return this.connection.isOpen && this.#waiting.length === 0;
  }

  get isOverdue(): boolean {
    const now = this.#scenario.nowUs();
    return now - (this.#waiting[0]?.sentUs ?? now) > PATIENCE_MS * 1_000;
  }

  send(words: readonly string[], handle: (reply: RespReply) => void = () => {}): void {
    this.#waiting.push({ sentUs: this.#scenario.nowUs(), handle });
    this.connection.send(encodeCommands([words]));
  }

  /** Sends the commands in one piece. */
  sendAll(
    commands: readonly (readonly string[])[],
    handle: (words: readonly string[], reply: RespReply) => void = () => {},
  ): void {
    const sentUs = this.#scenario.nowUs();
    for (const words of commands) this.#waiting.push({ sentUs, handle: (it) => handle(words, it) });
    this.connection.send(encodeCommands(commands));
  }

  disconnect(): void {
    this.connection.close(false);
  }

  #receive(bytes: Uint8Array): void {
    for (const reply of this.#reader.receive(bytes)) {
      if (this.isOver || this.onPush(reply)) continue;
      const request = this.#waiting.shift();
      if (request === undefined) violate('delivery', 'a reply comes without a request');
      request.handle(reply);
    }
  }
}
