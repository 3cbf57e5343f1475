/**
 * Three clients each send part of a large request, and the node cannot buffer them all. It refuses
 * the client that has been silent for longest.
 */

import { asciiBytes } from '../../../src/base/text.ts';
import { newRequestView, writeRequest } from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

/** The node can buffer two such requests (sim/run/config.ts). */
const VALUE_BYTES = 200_000;
const FIRST_BYTES = 190_000;
const SOON = { ms: 10_000, stepUs: 5_000 };

export function partialRequests(scenario: Scenario, stream: Stream): void {
  const node = stream.pick(scenario.world.nodes);
  const request = largePut();
  const steady = scenario.connect(node, 'steady');
  const silent = scenario.connect(node, 'silent');
  const late = scenario.connect(node, 'late');
  const clients = [steady, silent, late];
  const first = request.subarray(0, FIRST_BYTES);
  const more = request.subarray(FIRST_BYTES, FIRST_BYTES + 1_000);
  const refused = () => clients.find(({ replies }) => replies.length > 0);
  const buffering = () =>
    [...(scenario.cluster.node(node)?.state.connections.all() ?? [])].filter(
      ({ protocol }) => protocol.tail.used > 0,
    );
  const buffered = () => buffering().reduce((bytes, { protocol }) => bytes + protocol.tail.used, 0);
  let isTie = false;
  let sentBytes = 0;
  scenario.wait(() => clients.every(({ isConnected }) => isConnected), SOON);
  for (const [client, bytes] of [
    [steady, first],
    [silent, first],
    [steady, more],
    [late, first],
  ] as const) {
    // The node records activity per turn, in milliseconds, so two clients may have the same time.
    isTie = new Set(buffering().map(({ activeAt }) => activeAt)).size < buffering().length;
    client.connection.send(bytes);
    sentBytes += bytes.length;
    if (!scenario.wait(() => buffered() >= sentBytes || refused() !== undefined, SOON)) break;
  }
  for (const { connection } of clients) connection.close(true);
  const isWrong = refused() === late || (refused() === steady && !isTie);
  const message = `node ${node} refuses an active client and keeps the buffer of a silent one`;
  scenario.check(!isWrong, message, 'queue-bound');
}

function largePut(): Uint8Array {
  const writer = new FrameWriter(7);
  const view = newRequestView();
  const value = new Uint8Array(VALUE_BYTES);
  writeRequest(writer, { ...view, command: REQUEST.PUT, key: asciiBytes('crowd'), value });
  return writer.take();
}
