/**
 * A client of Redis' protocol and of etcd's gateway. It imports nothing of the product, so that a fault
 * in the tools' own client cannot hide itself. All strings have one character for each byte.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

export class Refused {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type Reply = string | number | null | Refused | Reply[];
export type Words = readonly (string | number)[];

const HOST = '127.0.0.1';
const INCOMPLETE = Symbol('incomplete');

const encode = (words: Words): string =>
  `*${words.length}\r\n${words.map((word) => `$${`${word}`.length}\r\n${word}\r\n`).join('')}`;

export const wordsOf = (command: string | Words): Words =>
  typeof command === 'string' ? command.split(' ') : command;

export class Client {
  readonly port: number;
  readonly #socket: Socket;
  readonly #waiting: PromiseWithResolvers<Reply>[] = [];
  #output = '';
  #input = '';
  #at = 0;

  constructor(port: number) {
    this.port = port;
    this.#socket = connect({ host: HOST, port, noDelay: true }).setEncoding('latin1');
    this.#socket.on('data', (text: string) => this.#receive(text));
    this.#socket.on('error', () => {});
    this.#socket.on('close', () => {
      for (const { reject } of this.#waiting.splice(0)) reject(new Error('the node has closed'));
    });
  }

  /** Sends a pipeline. An error is one of its replies. */
  offer(commands: readonly (string | Words)[]): Promise<Reply[]> {
    if (!this.#socket.writable) return Promise.reject(new Error('the connection is closed'));
    const replies = commands.map(() => Promise.withResolvers<Reply>());
    this.#waiting.push(...replies);
    // The calls of one tick go out together, so that the node needs only one turn for them.
    if (this.#output === '') setImmediate(() => this.#flush());
    this.#output += commands.map((it) => encode(wordsOf(it))).join('');
    return Promise.all(replies.map(({ promise }) => promise));
  }

  /** Sends one command, and throws if it is refused. */
  async call<Result = Reply>(command: string | Words): Promise<Result> {
    const [reply] = await this.offer([command]);
    if (reply instanceof Refused) throw new Error(`${wordsOf(command).join(' ')}: ${reply.text}`);
    return reply as Result;
  }

  /** Like `call`, in one database. Calls that overlap do not disturb each other. */
  async callIn<Result = Reply>(database: number, command: string | Words): Promise<Result> {
    const select = (number: number) => this.call(['SELECT', number]);
    const [, reply] = await Promise.all([select(database), this.call<Result>(command), select(0)]);
    return reply;
  }

  /** Returns a figure of INFO. */
  async figure(section: string, name: string): Promise<number> {
    const text = await this.call<string>(['INFO', section]);
    return Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(text)![1]);
  }

  async etcd<Result = object>(path: string, body: object): Promise<Result | Refused> {
    const response = await fetch(`http://${HOST}:${this.port}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    const text = await response.text();
    return response.ok ? JSON.parse(text) : new Refused(text);
  }

  /** Closes in order, which confirms the replies that it has got. */
  async end(): Promise<void> {
    if (!this.#socket.destroyed) await once(this.#socket.end(), 'close');
  }

  close(): void {
    this.#socket.destroy();
  }

  #flush(): void {
    this.#socket.write(this.#output, 'latin1');
    this.#output = '';
  }

  #receive(text: string): void {
    this.#input += text;
    let start = 0;
    for (let reply = this.#parse(); reply !== INCOMPLETE; reply = this.#parse()) {
      this.#waiting.shift()!.resolve(reply);
      start = this.#at;
    }
    [this.#input, this.#at] = [this.#input.slice(start), 0];
  }

  #parse(): Reply | typeof INCOMPLETE {
    const end = this.#input.indexOf('\r\n', this.#at);
    if (end < 0) return INCOMPLETE;
    const [kind, line] = [this.#input[this.#at], this.#input.slice(this.#at + 1, end)];
    this.#at = end + 2;
    if (kind === '+') return line;
    if (kind === '-') return new Refused(line);
    const number = Number(line);
    // A number beyond 2⁵³ stays a text, which keeps all its digits.
    if (kind === ':') return Number.isSafeInteger(number) ? number : line;
    if (number < 0) return null;
    if (kind === '$') {
      this.#at += number + 2;
      return this.#at > this.#input.length ? INCOMPLETE : this.#input.slice(end + 2, this.#at - 2);
    }
    const items: Reply[] = [];
    while (items.length < number) {
      const item = this.#parse();
      if (item === INCOMPLETE) return INCOMPLETE;
      items.push(item);
    }
    return items;
  }
}
