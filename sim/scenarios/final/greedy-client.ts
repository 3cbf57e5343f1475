/**
 * A client asks for more than it can have:
 *
 * 1. It requests features of a later version. The node grants only those it knows.
 * 2. It announces a large value and sends little of it. The node allocates only for what arrived.
 */

import { putU32BE } from '../../../src/base/bytes.ts';
import { asciiBytes } from '../../../src/base/text.ts';
import { writeHello } from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { ReplyReader, readWelcome } from '../../../src/core/protocol/replies.ts';
import { FEATURES_KNOWN, REQUEST, ROLE, WIRE_VERSION } from '../../../src/core/protocol/wire.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { checkClientLimits } from '../../check/invariants/queue-bounds.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

const KEY = asciiBytes('greedy');
const ALL_FEATURES = 0xffff_ffff;
const PIECES = 3;
const PIECE_BYTES = 100;
const ARRIVAL_MS = 20;
const SOON = { ms: 2_000, stepUs: 1_000 };

export function greedyClient(scenario: Scenario, stream: Stream): void {
  const node = stream.pick(scenario.world.nodes);
  const reader = new ReplyReader();
  const connection = scenario.world.net.connect(node, 'greedy', {
    received: (bytes) => reader.receive(bytes),
  });
  scenario.wait(() => connection.isConnected, SOON);
  connection.send(hello());
  if (scenario.wait(() => reader.count > 0, SOON)) {
    const { features } = readWelcome(reader, 0);
    const message = `node ${node} grants features ${features.toString(2)}`;
    scenario.check(features === FEATURES_KNOWN, message, 'client-oracle');
  }
  for (const piece of beginningOfPut()) {
    connection.send(piece);
    scenario.pass(ARRIVAL_MS);
    if (scenario.cluster.node(node) !== null) checkClientLimits(scenario.state(node));
  }
  connection.close(true);
}

function hello(): Uint8Array {
  const writer = new FrameWriter(7);
  const versions = { versionMin: WIRE_VERSION, versionMax: WIRE_VERSION };
  writeHello(writer, 0, { role: ROLE.CLIENT, features: ALL_FEATURES, name: KEY, ...versions });
  return writer.take();
}

/** The first bytes of a frame that announces the largest payload that is buffered whole, in pieces. */
function beginningOfPut(): Uint8Array[] {
  const writer = new FrameWriter(7);
  const payloadAt = writer.frame(REQUEST.PUT, 0, 1, PIECES * PIECE_BYTES);
  const valueAt = writer.string(payloadAt, KEY, 0, KEY.length);
  putU32BE(writer.bytes, valueAt, VALUE_BYTES_MAX - 8 - KEY.length);
  putU32BE(writer.bytes, payloadAt - 8, VALUE_BYTES_MAX);
  const sent = writer.take();
  return Array.from({ length: PIECES }, (_, at) =>
    sent.subarray(at * PIECE_BYTES, (at + 1) * PIECE_BYTES),
  );
}
