/**
 * Clients that violate the protocol. They send unknown commands, oversized keys, invalid flags and
 * lengths, a second HELLO, and sometimes garbage. Or they open more connections than a node
 * accepts.
 *
 * 1. Each frame gets its reply, in order, with the code from wire.md. The node skips a refused
 *    frame and reads the next.
 * 2. After garbage, the node sends the pending replies and BAD_FRAME, and closes the connection.
 * 3. None of this may disturb the node or its other clients.
 */
import { asciiBytes } from '../../../src/base/text.ts';
import type { NodeId } from '../../../src/base/units.ts';
import { writeHello } from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { ReplyReader, readRefusal } from '../../../src/core/protocol/replies.ts';
import { FLAG, REPLY, REQUEST, ROLE, WIRE_VERSION } from '../../../src/core/protocol/wire.ts';
import { KEY_BYTES_MAX } from '../../../src/core/types.ts';
import { violate } from '../../check/online/violate.ts';
import { recur } from '../../run/recur.ts';
import type { ClientConnection } from '../../world/net-clients.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import type { World } from '../../world/world.ts';
import { readReplies } from '../replies/reply-checks.ts';

const RUDE_EVENT = eventKind('rude');
const CALLS_MAX = 40;
const TIMEOUT_MS = 2_000;
const CROWD_MS = 100;
const CROWD_PERMILLE = 60;
const GIBBERISH_PERMILLE = 400;

const PONG = 'PONG';
/** Names of the replies that are not refusals. */
const NAMES = new Map<number, string>([
  [REPLY.PONG, PONG],
  [REPLY.WELCOME, 'WELCOME'],
]);

export interface MalformedOptions {
  readonly world: World;
  /** The nodes it may connect to. */
  readonly nodes: readonly NodeId[];
  /** A node's connection limit. */
  readonly connectionsMax: number;
}

export class MalformedClients {
  readonly #options: MalformedOptions;
  readonly #stream: Stream;
  readonly #open: ClientConnection[] = [];
  #count = 0;
  #isOver = false;

  constructor(options: MalformedOptions) {
    this.#options = options;
    this.#stream = options.world.streams.stream('rude');
  }

  /** About every `meanMs`; never if that is 0. */
  start(meanMs: number): void {
    const { scheduler } = this.#options.world;
    recur({ scheduler, kind: RUDE_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.#isOver || this.#count++ >= CALLS_MAX) return 'over';
      const isCrowd = this.#stream.permille(CROWD_PERMILLE);
      const node = this.#stream.pick(this.#options.nodes);
      if (isCrowd) this.#crowd(node);
      else this.#call(node, TIMEOUT_MS, () => drawScript(this.#stream));
      return 'again';
    });
  }

  /** Also closes the open connections. */
  end(): void {
    this.#isOver = true;
    for (const connection of this.#open.splice(0)) connection.close(true);
  }

  #call(node: NodeId, spanMs: number, makeScript: () => Script): void {
    const { scheduler, net } = this.#options.world;
    const reader = new ReplyReader();
    const due: string[] = [];
    const connection = net.connect(node, 'rude', {
      connected: () => {
        const { bytes, replies } = makeScript();
        due.push(...replies);
        connection.send(bytes);
      },
      received: (bytes) =>
        readReplies(reader, bytes, (row) => checkReply(reader, row, due.shift())),
    });
    this.#open.push(connection);
    scheduler.after(spanMs * 1_000, RUDE_EVENT, 0, () => connection.close(true));
  }

  /** The node closes excess connections at once, and answers on the others. */
  #crowd(node: NodeId): void {
    for (let n = 0; n <= this.#options.connectionsMax; n++) this.#call(node, CROWD_MS, pingScript);
  }
}

interface Script {
  readonly bytes: Uint8Array;
  /** The expected replies in order: error codes or reply names. */
  readonly replies: readonly string[];
}

function checkReply(reader: ReplyReader, row: number, due = 'nothing'): void {
  const actual = NAMES.get(reader.command[row]!) ?? readRefusal(reader, row).code;
  if (actual === due) return;
  violate('program-order', `a client with malformed requests: got ${actual}, expected ${due}`);
}

function pingScript(): Script {
  const writer = new FrameWriter(7);
  writer.frame(REQUEST.PING, 0, 1, 0);
  return { bytes: writer.take(), replies: [PONG] };
}

function drawScript(stream: Stream): Script {
  const writer = new FrameWriter(7);
  const replies: string[] = [];
  const count = stream.between(1, 8);
  for (let seq = 1; seq <= count; seq++) replies.push(drawFrame(stream, writer, seq));
  if (!stream.permille(GIBBERISH_PERMILLE)) return { bytes: writer.take(), replies };
  // Keep the first byte, which marks a client connection, and break the rest of the magic.
  const at = writer.frame(REQUEST.PING, 0, 0, stream.below(300));
  writer.bytes[at - 15] = stream.below(0xec);
  fill(stream, writer, at - 14);
  return { bytes: writer.take(), replies: [...replies, 'BAD_FRAME'] };
}

/** Writes one frame. Returns the expected reply. */
function drawFrame(stream: Stream, writer: FrameWriter, seq: number): string {
  const flags = stream.permille(300) ? FLAG.TYPED : 0;
  switch (stream.below(7)) {
    case 0:
      writer.frame(REQUEST.PING, flags, seq, 0);
      return PONG;
    case 1: {
      const command = stream.pick([0, 0x06, 0x0f, 0x2f, 0x7f, 0xff]);
      fill(stream, writer, writer.frame(command, stream.below(256), seq, stream.below(2_000)));
      return 'UNKNOWN_COMMAND';
    }
    case 2: {
      const keyBytes = KEY_BYTES_MAX + 1 + stream.below(100);
      const payloadAt = writer.frame(REQUEST.GET, flags, seq, 4 + keyBytes);
      writer.string(payloadAt, new Uint8Array(keyBytes), 0, keyBytes);
      return 'KEY_TOO_LARGE';
    }
    case 3:
      // A read has no session, and a write is never stale.
      keyed(writer, stream.pick([REQUEST.GET, REQUEST.DEL]), FLAG.SESSION | FLAG.STALE, seq);
      return 'MALFORMED';
    case 4:
      // A ping has no payload.
      writer.frame(REQUEST.PING, flags, seq, stream.between(1, 40));
      return 'MALFORMED';
    case 5: {
      // The key would end beyond the frame.
      const payloadAt = writer.frame(REQUEST.GET, flags, seq, 4);
      writer.bytes.set([0, 0, 0, 1 + stream.below(200)], payloadAt);
      return 'MALFORMED';
    }
    default: {
      const hello = { versionMin: WIRE_VERSION, versionMax: WIRE_VERSION, name: asciiBytes('r') };
      writeHello(writer, seq, { role: ROLE.CLIENT, features: 0, ...hello });
      // Only the first frame may be a HELLO.
      return seq === 1 ? 'WELCOME' : 'MALFORMED';
    }
  }
}

function keyed(writer: FrameWriter, command: number, flags: number, seq: number): void {
  const key = asciiBytes('rude');
  const payloadAt = writer.frame(command, flags, seq, 4 + key.length);
  writer.string(payloadAt, key, 0, key.length);
}

function fill(stream: Stream, writer: FrameWriter, from: number): void {
  const end = from + 8;
  for (let at = from; at < end && at < writer.bytes.length; at++) {
    writer.bytes[at] = stream.below(256);
  }
}
