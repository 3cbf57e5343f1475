/** The idle timeout on a slow link. */
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, test } from 'vitest';
import { encodeUtf8 } from '../base/text.ts';
import { REQUEST } from '../core/protocol/wire.ts';
import { Client, type RequestParts } from './client.ts';
import { TinyServer } from './testing/tiny-server.ts';

const HOST = '127.0.0.1';
const MIB = 1024 * 1024;
const toClose: { close(): unknown }[] = [];
afterEach(async () => {
  for (const it of toClose.splice(0).reverse()) await it.close();
});

async function clientOf(
  serve: (socket: net.Socket) => void,
  timeoutMs: number,
): Promise<{ call(parts: RequestParts): Promise<{ readonly kind: string }> }> {
  const server = net.createServer((socket) => serve(socket.on('error', () => {})));
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  toClose.push(server);
  const { port } = server.address() as net.AddressInfo;
  const client = new Client({ addresses: [{ host: HOST, port }], timeoutMs });
  toClose.push(client);
  return client;
}

test('a node that keeps answering does not time out', async () => {
  const server = await TinyServer.open();
  toClose.push(server);
  const { host, port } = server.address;
  // Answers arrive a few bytes at a time, over twice the timeout.
  const client = await clientOf((near) => {
    const far = net.connect(port, host).on('error', () => {});
    near.on('close', () => far.destroy()).pipe(far);
    far.on('readable', async () => {
      for (let piece = far.read(100); piece !== null; piece = far.read(100) ?? far.read()) {
        near.write(piece);
        await sleep(50);
      }
    });
  }, 1000);
  const key = encodeUtf8('k');
  const value = new Uint8Array(10);
  const calls = Array.from({ length: 200 }, () =>
    client.call({ command: REQUEST.PUT, key, value }),
  );
  const kinds = (await Promise.all(calls)).map(({ kind }) => kind);
  expect(kinds).toEqual(Array(200).fill('result'));
}, 30_000);

test('a node that reads a long request slowly times out only afterwards', async () => {
  const allBytes = 48 * MIB;
  let taken = 0;
  const client = await clientOf((socket) => {
    socket.on('data', async ({ length }) => {
      taken += length;
      socket.pause();
      await sleep((length / allBytes) * 3000);
      socket.resume();
    });
  }, 1000);
  const value = new Uint8Array(allBytes / 8);
  const key = encodeUtf8('k');
  const calls = Array.from({ length: 8 }, () => client.call({ command: REQUEST.PUT, key, value }));
  expect(await Promise.all(calls)).toMatchObject(Array(8).fill({ code: 'UNCERTAIN' }));
  await expect.poll(() => taken, { timeout: 10_000 }).toBeGreaterThan(allBytes);
}, 30_000);
