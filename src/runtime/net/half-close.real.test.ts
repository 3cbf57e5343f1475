/** A client that sends its requests and then a FIN gets its replies, and then the node's FIN. */
import net from 'node:net';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { encodeUtf8 } from '../../base/text.ts';
import { nodeId } from '../../base/units.ts';
import { newRequestView, writeRequest } from '../../core/protocol/client.ts';
import { FrameWriter } from '../../core/protocol/frame-writer.ts';
import { ReplyReader } from '../../core/protocol/replies.ts';
import { REQUEST } from '../../core/protocol/wire.ts';
import { openNativeListeners } from '../native/listeners.ts';
import { loadAddon } from '../native/load.ts';
import { peerGreeting } from '../peers/greeting.ts';
import {
  bootOn,
  closeCluster,
  good,
  isSettled,
  type Member,
  openAnywhere,
  removeDirectory,
  temporaryDirectory,
  until,
  wordOf,
} from '../testing/cluster.ts';
import type { HttpListener } from './listeners.ts';

const HOST = '127.0.0.1';
const ANYWHERE = { port: 0, peerPort: null, gossipPort: 0, httpPort: 0 };
const { addon } = loadAddon();

const native = (isThreaded: boolean) => async () =>
  good(await openNativeListeners({ binding: addon!.net, isThreaded }, HOST, ANYWHERE));

const NETS = [
  { name: 'the plain net', isMissing: false, open: openAnywhere },
  { name: 'the native net', isMissing: addon === null, open: native(false) },
  { name: 'the native net on a thread', isMissing: addon === null, open: native(true) },
];

/** One PUT, then `gets` GETs of its key. */
function requests(value: string, gets: number): Uint8Array {
  const writer = new FrameWriter(0);
  const request = { ...newRequestView(), key: encodeUtf8('k'), value: encodeUtf8(value) };
  for (let seq = 1; seq <= 1 + gets; seq++) {
    writeRequest(writer, { ...request, seq, command: seq === 1 ? REQUEST.PUT : REQUEST.GET });
  }
  return writer.take();
}

for (const { name, isMissing, open } of NETS) {
  describe.skipIf(isMissing)(`on ${name}`, () => {
    let directory: string;
    let member: Member<HttpListener>;
    beforeAll(async () => {
      directory = await temporaryDirectory();
      member = (await bootOn(directory, [await open()]))[0]!;
      await until(() => isSettled([member]));
    });
    afterAll(async () => {
      await closeCluster([member]);
      await removeDirectory(directory);
    });

    const connect = (): net.Socket => net.connect(member.listeners.ports.port, HOST);
    const untilClients = (count: number): Promise<void> =>
      until(() => member.daemon.node.state.connections.count === count);

    async function repliesTo(bytes: Uint8Array): Promise<string[]> {
      const reader = new ReplyReader();
      reader.receive(await buffer(connect().end(bytes)));
      await untilClients(0);
      return Array.from({ length: reader.count }, (_, row) => wordOf(reader, row));
    }

    test.each([
      [0, 1],
      [10_000, 1],
      [20, 500_000],
    ])('a PUT and %i GETs of %i bytes are all answered', async (gets, bytes) => {
      const value = 'v'.repeat(bytes);
      const [first, ...rest] = await repliesTo(requests(value, gets));
      expect([first, rest.filter((word) => word === `VALUE ${value}`).length]).toEqual([
        'OK',
        gets,
      ]);
    });

    test('an incomplete last frame is dropped', async () => {
      const bytes = requests('v', 1);
      expect(await repliesTo(bytes.subarray(0, -1))).toEqual(['OK']);
      expect(await repliesTo(bytes.subarray(0, 2))).toEqual([]);
      expect(await repliesTo(bytes.subarray(0, 0))).toEqual([]);
    });

    test('a client that closes fully before its replies leaves no connection', async () => {
      const socket = connect();
      await untilClients(1);
      socket.write(requests('v'.repeat(100_000), 100), () => socket.destroy());
      await untilClients(0);
    });

    test('a slow peer that was taken for a client is closed at its FIN', async () => {
      const socket = connect().on('error', () => {});
      await untilClients(1);
      socket.end(peerGreeting(nodeId(2))).resume();
      await until(() => socket.closed);
    });

    test('an HTTP request that waits for a commit is answered', async () => {
      const body = '{"quota":50000000}';
      const headers = `host: ${HOST}\r\nx-apex-kv: config\r\ncontent-length: ${body.length}`;
      const socket = net.connect(member.listeners.ports.httpPort, HOST);
      socket.end(`POST /api/v1/config HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
      expect(String(await buffer(socket))).toMatch(/^HTTP\/1.1 200/);
    });
  });
}
