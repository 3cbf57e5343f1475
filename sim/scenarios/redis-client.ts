/** A scripted client of Redis' protocol: one connection to one node. */
import type { NodeId } from '../../src/base/units.ts';
import { latin1, latin1Bytes } from '../../src/core/commands/arguments.ts';
import {
  encodeCommands,
  RespReader,
  type RespReply,
  textOf,
  type Word,
} from '../../src/core/protocol/resp/client.ts';
import type { ClientConnection } from '../world/net-clients.ts';
import type { Scenario } from './scenario.ts';

/** A string stands for its words. */
export type RedisCommand = string | readonly Word[];

export const bulk = (text: string | number): string => `$${`${text}`.length}\r\n${text}\r\n`;

/** The texts of a reply and of all its items, with spaces between them. */
export const shown = (reply: RespReply): string =>
  reply.items.length > 0 ? reply.items.map(shown).join(' ') : `${textOf(reply)}`;

export class ScriptedRedisClient {
  readonly connection: ClientConnection;
  readonly #scenario: Scenario;
  readonly #replies: RespReply[] = [];

  constructor(scenario: Scenario, node: number, address = 'redis') {
    const reader = new RespReader();
    this.#scenario = scenario;
    this.connection = scenario.world.net.connect(node as NodeId, address, {
      received: (bytes) => {
        for (const reply of reader.receive(bytes)) this.#replies.push(reply);
      },
    });
    scenario.until(() => this.connection.isConnected);
  }

  get isClosed(): boolean {
    return this.connection.isClosed;
  }

  sendRaw(text: string): void {
    this.connection.send(latin1Bytes(text));
  }

  send(commands: readonly RedisCommand[]): void {
    const words = commands.map((it) => (typeof it === 'string' ? it.split(' ') : it));
    this.connection.send(encodeCommands(words));
  }

  /** Waits for `count` replies, or fewer if the connection closes. */
  read(count: number): RespReply[] {
    this.#scenario.until(() => this.#replies.length >= count || this.isClosed);
    return this.#replies.splice(0, count);
  }

  /** The bytes of the next `count` replies, or of all that have arrived. */
  texts(count = this.#replies.length): string[] {
    return this.read(count).map(({ bytes }) => latin1(bytes));
  }

  /** Sends a pipeline and returns the bytes of its replies. */
  ask(...commands: RedisCommand[]): string[] {
    this.send(commands);
    return this.texts(commands.length);
  }
}
