/**
 * A client asks a healed node for more than it can have:
 *
 * 1. It wishes for features of a later version, and is granted those that there are (client-oracle).
 * 2. It announces a large value and sends little of it: the node takes memory for what has come
 *    (queue-bound).
 */
import { putU32BE } from '../../src/base/bytes.ts';
import { asciiBytes } from '../../src/base/text.ts';
import { writeHello } from '../../src/core/protocol/client.ts';
import { FrameWriter } from '../../src/core/protocol/frame-writer.ts';
import { ReplyReader, readWelcome } from '../../src/core/protocol/replies.ts';
import { FEATURES_KNOWN, REQUEST, ROLE, WIRE_VERSION } from '../../src/core/protocol/wire.ts';
import { VALUE_BYTES_MAX } from '../../src/core/types.ts';
import { checkClientLimits } from '../check/invariants/queue-bounds.ts';
import { violate } from '../check/online/violate.ts';
import type { ClientSink } from '../world/net-connection.ts';
import { awaitSo, type OrdealOptions } from './ordeal.ts';

const ALL_FEATURES = 0xffff_ffff;
const PIECES = 3;
const PIECE_BYTES = 100;
/** By then a node has read it. */
const ARRIVAL_US = 20_000;
const SOON = { ms: 2_000, lookUs: 1_000 };

const KEY = asciiBytes('greedy');

/** What went wrong is thrown. */
export function askTooMuch(options: OrdealOptions): null {
  const { cluster, stream } = options;
  const { world } = cluster;
  const node = stream.pick(world.nodes);
  const client = new Greedy();
  const connection = world.net.connect(node, 'greedy', client);
  awaitSo(options, () => client.isConnected, SOON);
  connection.send(hello());
  awaitSo(options, () => client.features !== null, SOON);
  if (client.features !== null && client.features !== FEATURES_KNOWN) {
    violate('client-oracle', `node ${node} grants features ${client.features.toString(2)}`);
  }
  for (const piece of beginningOfPut()) {
    connection.send(piece);
    world.scheduler.runUntil(world.scheduler.nowUs() + ARRIVAL_US);
    const state = cluster.node(node)?.state;
    if (state !== undefined) checkClientLimits(state);
  }
  connection.close(true);
  return null;
}

class Greedy implements ClientSink {
  readonly #reader = new ReplyReader();
  isConnected = false;
  /** Null: it is not welcome yet. */
  features: number | null = null;

  connected(): void {
    this.isConnected = true;
  }

  received(bytes: Uint8Array): void {
    this.#reader.receive(bytes);
    if (this.#reader.count > 0) this.features = readWelcome(this.#reader, 0).features;
  }

  closed(): void {}
}

function hello(): Uint8Array {
  const writer = new FrameWriter(7);
  const versions = { versionMin: WIRE_VERSION, versionMax: WIRE_VERSION };
  writeHello(writer, 0, { role: ROLE.CLIENT, features: ALL_FEATURES, name: KEY, ...versions });
  return writer.take();
}

/** The first bytes of a frame that says it holds a largest value, in pieces. */
function beginningOfPut(): Uint8Array[] {
  const writer = new FrameWriter(7);
  const payloadAt = writer.frame(REQUEST.PUT, 0, 1, PIECES * PIECE_BYTES);
  const valueAt = writer.string(payloadAt, KEY, 0, KEY.length);
  putU32BE(writer.bytes, valueAt, VALUE_BYTES_MAX);
  putU32BE(writer.bytes, payloadAt - 8, 8 + KEY.length + VALUE_BYTES_MAX);
  const sent = writer.take();
  return Array.from({ length: PIECES }, (_, at) =>
    sent.subarray(at * PIECE_BYTES, (at + 1) * PIECE_BYTES),
  );
}
