/** The fake's side of a subscriber's connection, which speaks RESP3. */
import type { Socket } from 'node:net';

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

export type Resp = string | number | null | readonly Resp[] | { readonly [field: string]: Resp };

/** One character for each byte. */
export function resp(it: Resp): string {
  if (it === null) return '_\r\n';
  if (typeof it !== 'object') return typeof it === 'number' ? `:${it}\r\n` : bulk(it);
  if (Array.isArray(it)) return `*${it.length}\r\n${it.map(resp).join('')}`;
  return `%${Object.keys(it).length}\r\n${Object.entries(it).flat().map(resp).join('')}`;
}

export const push = (...items: Resp[]): string => `>${resp(items).slice(1)}`;

/** The libraries name their watch `w`. */
export const watchPush = (...items: Resp[]): string => push('watch', 'w', ...items);
export const cursorAt = (revision: number): string => `0123abcd:${revision}`;
export const events = (revision: number | null, ...list: Resp[]): string =>
  watchPush('events', 0, revision === null ? null : cursorAt(revision), list);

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
  if (name === 'SELECT') return '+OK\r\n';
  if (name === 'CHANGES' && names[0] === 'SYNC') return ':1\r\n';
  if (name === 'CHANGES') {
    const after = names.includes('AFTER') ? names[names.indexOf('AFTER') + 1]! : cursorAt(1);
    return `+OK\r\n${watchPush('start', after)}`;
  }
  return names.map((one, at) => push(name!.toLowerCase(), one, at + 1)).join('');
}
