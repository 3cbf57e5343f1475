/**
 * The scripted server: three ports in front of a backend. The script's rule decides what becomes of
 * each request. The server also checks what every client must do in every script.
 */
import { once } from 'node:events';
import net from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { FRAME_MAGIC } from '../../../src/core/protocol/wire.ts';
import { SESSION_WINDOW, STATUS } from '../../../src/core/types.ts';
import { type Backend, NODES } from './backend.ts';
import { frameCutter, type Request, readRequest, refusal, result } from './frames.ts';
import { FakeSubscriber, type SubscriberRule } from './subscribers.ts';

/**
 * Other tests listen on 127.0.0.1, where they may get a port that a script has closed. A client that
 * still dials that port must not reach them. Scripts use 127.0.0.2 to 127.0.0.4 for dead members.
 */
const HOST = '127.0.0.5';
const PORT_ATTEMPTS = 100;
/** Typed replies and long frames. */
const FEATURES = 4 | 8;
const HOME_BITS = 0xff00;
const ASK = 'MEMBER\0\0\0\x04LIST';

export interface Seen extends Request {
  readonly node: number;
  /** Counts the connections to all nodes, from 1. */
  readonly connection: number;
  /** Earlier requests of the connection that have no reply yet. */
  readonly behind: number;
}

export interface Fate {
  /** The backend gets the request. */
  readonly isServed: boolean;
  /** Absent: the backend's reply. */
  readonly reply?: 'close' | 'none' | ((seq: number) => Buffer);
  /** The reply, and all after it, wait for this. */
  readonly after?: Promise<unknown>;
  readonly isByteByByte?: boolean;
}

/** Undefined: serve the request. */
export type Rule = (request: Seen) => Fate | undefined;

export class ScriptedServer {
  readonly addresses: string[] = [];
  readonly seen: Seen[] = [];
  readonly violations: string[] = [];
  rule: Rule = () => undefined;
  /** Connections that speak RESP3. They never reach the backend. */
  readonly subscribers: FakeSubscriber[] = [];
  subscriberRule: SubscriberRule = () => undefined;
  /** A node's reply to MEMBER LIST, in RESP3. Null: it is of a version without that command. */
  members: (node: number) => string | null = () => '*0\r\n';
  /** The nodes that were asked for it. No rule sees these requests, and `seen` omits them. */
  readonly asked: number[] = [];
  connections = 0;
  /** The number of groups that a script's WELCOME names. */
  groups = 0;
  readonly sockets = new Set<net.Socket>();
  readonly #backend: Backend;
  readonly #listeners: net.Server[] = [];
  readonly #payloads = new Map<string, Buffer>();

  private constructor(backend: Backend) {
    this.#backend = backend;
  }

  static async open(backend: Backend): Promise<ScriptedServer> {
    const server = new ScriptedServer(backend);
    for (const node of NODES) {
      const listener = await listenOnNewPort();
      listener.on('connection', (socket) => server.#accept(node, socket));
      server.#listeners.push(listener);
      server.addresses.push(`${HOST}:${portOf(listener)}`);
    }
    return server;
  }

  /**
   * An address that refuses connections: the port of one of these listeners, on a loopback address
   * that it is not bound to. A port that was merely closed could go to another test.
   */
  get deadAddress(): string {
    return this.addresses[0]!.replace(HOST, '127.0.0.2');
  }

  all(command: string): Seen[] {
    return this.seen.filter((request) => request.command === command);
  }

  cutConnections(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  /** Serves nobody from now on, but keeps its ports. They do not keep the process alive. */
  retire(): void {
    this.cutConnections();
    for (const listener of this.#listeners) {
      listener.removeAllListeners('connection');
      listener.on('connection', (socket) => socket.destroy()).unref();
    }
  }

  close(): void {
    this.cutConnections();
    for (const listener of this.#listeners) listener.close();
  }

  #accept(node: number, socket: net.Socket): void {
    const connection = ++this.connections;
    const link = this.#backend.connect(node, this.addresses, () => socket.destroy());
    let replies = Promise.resolve();
    let last: Seen | null = null;
    let behind = 0;
    const receive = (frame: Buffer) => {
      if (!socket.writable) return;
      const request = { ...readRequest(frame), node, connection, behind };
      this.#check(request, last);
      if (request.command === 'READ_CALL' && request.payload.toString('latin1').endsWith(ASK)) {
        const bytes = this.#listing(request);
        replies = replies.then(() => answer(socket, { isServed: false }, bytes));
        return;
      }
      behind++;
      last = request;
      this.seen.push(request);
      const fate = this.rule(request) ?? { isServed: true };
      const served = fate.isServed ? link.serve(request) : null;
      replies = replies.then(async () => {
        const [bytes] = await Promise.all([served, fate.after]);
        await answer(
          socket,
          fate,
          typeof fate.reply === 'function' ? fate.reply(request.seq) : bytes,
        );
        behind--;
      });
    };
    this.sockets.add(socket);
    socket
      .on('error', () => {})
      .once('data', (first: Buffer) => {
        const read =
          first.toString('latin1', 0, 1) === '*'
            ? this.#subscriber(node, socket)
            : frameCutter(receive);
        socket.on('data', read);
        read(first);
      });
    socket.on('close', () => {
      this.sockets.delete(socket);
      link.close();
    });
  }

  #list(node: number): string | null {
    this.asked.push(node);
    return this.members(node);
  }

  #listing({ node, seq }: Seen): Buffer {
    const value = this.#list(node);
    if (value === null) return refusal(seq, { code: 'UNKNOWN_COMMAND', outcome: 'not-applied' });
    return result(seq, { status: STATUS.VALUE, revision: 0, value });
  }

  #subscriber(node: number, socket: net.Socket): (chunk: Buffer) => void {
    const subscriber = new FakeSubscriber(node, socket, (words) =>
      words[0] === 'MEMBER'
        ? (this.#list(node) ?? "-ERR unknown command 'MEMBER'\r\n")
        : this.subscriberRule(words, node),
    );
    this.subscribers.push(subscriber);
    return (chunk) => subscriber.receive(chunk);
  }

  #check(request: Seen, last: Seen | null): void {
    const { frame, command, payload, session, sequence, floor } = request;
    const demand = (holds: boolean, what: string) => holds || this.violations.push(what);
    demand(frame.readUInt32BE(0) === FRAME_MAGIC, 'a frame has a wrong magic');
    demand((command === 'HELLO') === (last === null), 'HELLO must come first, and only once');
    demand(last?.command !== 'HELLO' || request.behind === 0, 'a request did not wait for WELCOME');
    demand(
      last?.command !== 'AUTH' || request.behind === 0,
      'a request did not wait for the login',
    );
    const features = command === 'HELLO' ? payload.readUInt32BE(4) : FEATURES;
    demand((features & ~HOME_BITS) === FEATURES, 'wrong features');
    demand((features & HOME_BITS) >>> 8 <= this.groups, 'the home group does not exist');
    if (session === 0) return;
    const isInWindow = floor >= 1 && sequence >= floor && sequence < floor + SESSION_WINDOW;
    demand(isInWindow, `sequence ${sequence} is outside the window from ${floor}`);
    demand(last?.session !== session || floor >= last.floor, 'the floor fell');
    const name = `${session}/${sequence}`;
    demand(this.#payloads.get(name)?.equals(payload) ?? true, `two writes share sequence ${name}`);
    this.#payloads.set(name, payload);
  }
}

const portOf = (listener: net.Server): number => (listener.address() as net.AddressInfo).port;

/** Clients of a finished script may still dial its ports, so no later script gets one of them. */
const usedPorts = new Set<number>();

async function listenOnNewPort(): Promise<net.Server> {
  for (let attempt = 0; attempt < PORT_ATTEMPTS; attempt++) {
    const listener = net.createServer({ noDelay: true });
    await once(listener.listen(0, HOST), 'listening');
    if (!usedPorts.has(portOf(listener))) {
      usedPorts.add(portOf(listener));
      return listener;
    }
    listener.close();
  }
  throw new Error('the scripts have used up the free ports; run fewer in one process');
}

async function answer(socket: net.Socket, fate: Fate, bytes: Buffer | null): Promise<void> {
  if (fate.reply === 'none') await new Promise(() => {});
  else if (!socket.writable) return;
  else if (fate.reply === 'close') socket.end();
  else if (!fate.isByteByByte) socket.write(bytes!);
  else {
    for (const byte of bytes!) {
      await nextTurn();
      socket.write(Buffer.of(byte));
    }
  }
}
