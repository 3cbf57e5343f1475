/**
 * Clients whose connections are lent most of the time.
 *
 * - Each node has a client that only reads, so that its loan also outlasts a stall of the core.
 * - An owner writes and reads a key of its own, and judges the order of its requests.
 * - A wanderer interrupts its reads with detours (detours.ts). The invariant `loans` judges those.
 */
import type { NodeId } from '../../src/base/units.ts';
import { RespReader, textOf } from '../../src/core/protocol/resp/client.ts';
import { violate } from '../check/online/violate.ts';
import { recur } from '../run/recur.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import type { ClientConnection } from '../world/net-clients.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';
import { type Dialect, drawRead, HANG_UP, NATIVE, pipeline, REDIS } from './detours.ts';

const BORROWER_EVENT = eventKind('borrower');
const WRITE_PERMILLE = 300;
/** After an UNCERTAIN write, an owner reads this often. Another write would hide a late effect. */
const READS_AFTER_UNCERTAIN = 25;
const DETOUR_PERMILLE = 600;
/** The chance at each step that a client which may use any node moves to another. */
const MOVE_PERMILLE = 15;

/** What a client does on one connection. */
interface Conversation {
  /** Returns the bytes to send now, or null. */
  next(): Uint8Array | null;
  received(bytes: Uint8Array): void;
}

interface Habits {
  /** Null: it moves from node to node. */
  readonly node: NodeId | null;
  readonly meanMs: number;
  /** It leaves after this time. */
  readonly forMs: number;
  readonly begin: (stream: Stream) => Conversation;
}

/** Starts the clients that stay for the whole run. */
export function startBorrowers(scenario: Scenario): void {
  const { nodes, streams } = scenario.world;
  const stream = streams.stream('borrowers');
  const stay = (node: NodeId | null, meanMs: number, begin: Habits['begin']): void =>
    start(scenario, stream.fork(), { node, meanMs, forMs: Number.POSITIVE_INFINITY, begin });
  for (const node of nodes) stay(node, 20 * nodes.length, reader);
  stay(null, 30, owner(scenario));
  stay(null, 15, (own) => wanderer(own, REDIS));
  stay(null, 90, (own) => wanderer(own, NATIVE));
}

/** Adds a quick reader and a quick owner at one node for a while. */
export function visit(scenario: Scenario, stream: Stream, node: NodeId, forMs: number): void {
  for (const begin of [reader, owner(scenario)]) {
    start(scenario, stream.fork(), { node, meanMs: 10, forMs, begin });
  }
}

/** Runs one conversation after another, each on a new connection. */
function start({ world }: Scenario, stream: Stream, { node, meanMs, forMs, begin }: Habits): void {
  const endMs = world.elapsedMs() + forMs;
  let open: { connection: ClientConnection; talk: Conversation } | null = null;
  const connect = (): void => {
    const talk = begin(stream);
    const connection = world.net.connect(node ?? stream.pick(world.nodes), 'borrower', {
      received: (bytes) => talk.received(bytes),
    });
    open = { connection, talk };
  };
  recur({ scheduler: world.scheduler, kind: BORROWER_EVENT, stream, meanMs }, () => {
    if (world.elapsedMs() >= endMs) {
      open?.connection.close(false);
      return 'over';
    }
    if (open === null || open.connection.isClosed) connect();
    else if (open.connection.isConnected) {
      const bytes = node === null && stream.permille(MOVE_PERMILLE) ? HANG_UP : open.talk.next();
      if (bytes === HANG_UP) {
        open.connection.close(false);
        connect();
      } else if (bytes !== null) open.connection.send(bytes);
    }
    return 'again';
  });
}

const reader = (stream: Stream): Conversation => ({
  next: () => pipeline(drawRead(stream)),
  received: () => {},
});

const owner = (scenario: Scenario) => (stream: Stream) =>
  new Owner(stream, `own${scenario.nextOrder()}`);

function wanderer(stream: Stream, dialect: Dialect): Conversation {
  const steps = dialect.greeting(stream);
  const next = (): Uint8Array => {
    if (steps.length === 0 && stream.permille(DETOUR_PERMILLE)) {
      steps.push(...stream.pick(dialect.detours)(stream));
    }
    return steps.shift() ?? dialect.read(stream);
  };
  return { next, received: () => {} };
}

/**
 * Writes rising numbers, one request at a time. A connection's requests run in their order, also
 * when a write ends as UNCERTAIN. So a write that the next read has not seen can never take effect.
 */
class Owner implements Conversation {
  readonly #stream: Stream;
  readonly #key: string;
  readonly #replies = new RespReader();
  #open: 'read' | 'write' | null = null;
  #written = 0;
  #readsDue = 0;
  /** The values that the key can have. 0 stands for a missing key. */
  #possible = [0];

  constructor(stream: Stream, key: string) {
    this.#stream = stream;
    this.#key = key;
  }

  next(): Uint8Array | null {
    if (this.#open !== null) return null;
    const isWrite = this.#readsDue-- <= 0 && this.#stream.permille(WRITE_PERMILLE);
    this.#open = isWrite ? 'write' : 'read';
    if (isWrite) return pipeline(`SET ${this.#key} ${++this.#written}`);
    // The reader cannot answer GETRANGE, whose reply for a missing key is empty, and so counts as 0.
    return pipeline(this.#stream.pick([`GET ${this.#key}`, `GETRANGE ${this.#key} 0 -1`]));
  }

  received(bytes: Uint8Array): void {
    for (const reply of this.#replies.receive(bytes)) {
      const text = textOf(reply) ?? '0';
      const isServed = reply.kind !== '-';
      if (this.#open === null) violate('client-oracle', 'a reply without a request');
      else if (this.#open === 'read' && isServed) this.#read(Number(text));
      else if (isServed) this.#possible = [this.#written];
      else if (text.startsWith('UNCERTAIN ')) {
        this.#possible.push(this.#written);
        this.#readsDue = READS_AFTER_UNCERTAIN;
      }
      this.#open = null;
    }
  }

  #read(value: number): void {
    if (!this.#possible.includes(value)) {
      const allowed = this.#possible.join(' or ');
      violate('program-order', `the only writer of ${this.#key} reads ${value}, not ${allowed}`);
    }
    this.#possible = [value];
  }
}
