/** The fake's side of a subscriber's connection, which speaks RESP3. */
import type { Socket } from 'node:net';

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

/** One character for each byte. */
export const push = (...items: (string | number)[]): string =>
  `>${items.length}\r\n${items.map((it) => (typeof it === 'number' ? `:${it}\r\n` : bulk(it))).join('')}`;

/** The reply to MEMBER LIST. Each row has one more element than today's nodes send. */
export function listing(addresses: readonly string[], state = 'active'): string {
  const rowOf = (address: string, at: number) =>
    `*5\r\n:${at + 1}\r\n${[address, 'voter', state, 'later'].map(bulk).join('')}`;
  return `*${addresses.length}\r\n${addresses.map(rowOf).join('')}`;
}

const HELLO = `%3\r\n${bulk('proto')}:3\r\n${bulk('mode')}${bulk('standalone')}${bulk('modules')}*0\r\n`;

/** The reply to a command. Undefined: the usual one. */
export type SubscriberRule = (words: readonly string[], node: number) => string | undefined;

export class FakeSubscriber {
  readonly commands: string[] = [];
  readonly node: number;
  readonly socket: Socket;
  readonly #rule: SubscriberRule;
  #input = '';

  constructor(node: number, socket: Socket, rule: SubscriberRule) {
    this.node = node;
    this.socket = socket;
    this.#rule = rule;
  }

  send(text: string): void {
    this.socket.write(text, 'latin1');
  }

  /** The scripts' words have no line ends. */
  receive(chunk: Buffer): void {
    const lines = (this.#input + chunk.toString('latin1')).split('\r\n');
    const lengthOfFirst = () => 1 + 2 * Number(lines[0]!.slice(1));
    while (lines.length > lengthOfFirst()) {
      const words = lines.splice(0, lengthOfFirst()).filter((_, at) => at > 0 && at % 2 === 0);
      if (words[0] !== 'MEMBER') this.commands.push(words.join(' '));
      this.send(this.#rule(words, this.node) ?? usualReply(words));
    }
    this.#input = lines.join('\r\n');
  }
}

function usualReply([name, ...names]: readonly string[]): string {
  if (name === 'PING') return '+PONG\r\n';
  if (name === 'HELLO') return HELLO;
  return names.map((one, at) => push(name!.toLowerCase(), one, at + 1)).join('');
}
