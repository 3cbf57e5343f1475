/** Plain Node's sockets report the progress of a slow reader to the node. */
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { encodeUtf8 } from '../../base/text.ts';
import { newRequestView, writeRequest } from '../../core/protocol/client.ts';
import { FrameWriter } from '../../core/protocol/frame-writer.ts';
import { REQUEST } from '../../core/protocol/wire.ts';
import { NODE_DEFAULTS } from '../../node/config.ts';
import { stageOfTest } from '../testing/stage.ts';

const HOST = '127.0.0.1';
const MIB = 1024 * 1024;
const VALUES = 48;
const stage = stageOfTest();

/** Reads about 2 MiB each 100 ms, until all has come or the node has closed. */
async function readSteadily(socket: net.Socket, allBytes: number): Promise<number> {
  let got = 0;
  let budget = 0;
  socket.on('data', ({ length }) => {
    got += length;
    budget -= length;
    if (budget <= 0) socket.pause();
  });
  while (!socket.closed && got < allBytes) {
    await sleep(100);
    budget = 2 * MIB;
    socket.resume();
  }
  return got;
}

test('a client that reads slowly but steadily is not closed', async () => {
  // Ten times as fast as by default.
  const limits = { ...NODE_DEFAULTS.limits, slowReaderMs: 1000 };
  await stage.boot(1, { knobs: { limits } });
  await stage.settle();
  const { daemon, listeners } = stage.members[0]!;
  const { port } = listeners.ports;
  const client = new ApexClient(HOST, port, { timeoutMs: 60_000 });
  const key = encodeUtf8('k');
  await client.put(key, new Uint8Array(MIB));
  await client.close();
  const writer = new FrameWriter(0);
  for (let seq = 1; seq <= VALUES; seq++) {
    writeRequest(writer, { ...newRequestView(), command: REQUEST.GET, seq, key });
  }
  const socket = net.connect(port, HOST).on('error', () => {});
  socket.write(writer.take());
  const got = await readSteadily(socket, VALUES * MIB);
  socket.destroy();
  expect(daemon.node.state.connections.slowReadersClosed).toBe(0);
  expect(got).toBeGreaterThanOrEqual(VALUES * MIB);
});
