/** Bodies that are too long or stall, sent to a real node whose HTTP clock the test advances. */
import { once } from 'node:events';
import net from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../runtime/testing/cluster.ts';
import { ManualClock } from '../../runtime/testing/manual-clock.ts';
import { HOST } from '../../runtime/testing/ports.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';
import { REQUESTS_MAX } from '../keys/keys.ts';
import { PROGRESS_BYTES, STALL_MS } from './transfer.ts';

const MIB = 1024 * 1024;
const EXPECT = 'expect: 100-continue';
const clock = new ManualClock();
const stage = stageOfAll(1, { clock });

const statusOf = async (key: string): Promise<number> =>
  (await fetch(stage.url(`/api/v1/kv/${key}`))).status;

/** Sends the head of a request. */
function begin(line: string, ...headers: string[]) {
  const socket = net.connect(stage.ports.httpPort, HOST);
  onTestFinished(() => void socket.destroy());
  const head = [`${line} HTTP/1.1`, 'host: localhost', 'x-apex-kv: 1', ...headers];
  socket.write(`${head.join('\r\n')}\r\n\r\n`);
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk;
  });
  const received = async (pattern: RegExp): Promise<string> => {
    await until(() => pattern.test(text));
    return text;
  };
  return { socket, received };
}

test('a client that sends 5 MiB of settings before it reads gets 413 and no reset', async () => {
  const { socket, received } = begin('POST /api/v1/config', `content-length: ${5 * MIB}`);
  socket.pause();
  expect(await new Promise((done) => socket.write(Buffer.alloc(5 * MIB), done))).toBeFalsy();
  await once(socket.resume(), 'end');
  expect(await received(/}\n/)).toMatch(/^HTTP\/1.1 413 .*"BAD_SETTING"/s);
});

test.each([
  ['PUT /api/v1/kv/large', 413],
  ['POST /api/v1/config', 413],
  ['POST /metrics', 405],
])('%s with a declared body of 10 GB gets %i, not 100 Continue', async (line, status) => {
  for (const headers of [[EXPECT], []]) {
    const { socket, received } = begin(line, `content-length: ${10 ** 10}`, ...headers);
    expect((await received(/\r\n/)).slice(9, 12)).toBe(`${status}`);
    await Promise.all([once(socket, 'end'), clock.pass(STALL_MS)]);
  }
});

test('a chunked body is refused when it passes the limit, before its end', async () => {
  const { socket, received } = begin('POST /api/v1/config', 'transfer-encoding: chunked');
  socket.write(`2000\r\n${' '.repeat(0x2000)}\r\n`);
  expect(await received(/\r\n/)).toMatch(/^HTTP\/1.1 413 /);
});

test('uploads that stall get 408, store nothing and free their places', async () => {
  const uploads = Array.from({ length: REQUESTS_MAX }, () =>
    begin('PUT /api/v1/kv/stalled', 'content-length: 10', EXPECT),
  );
  for (const { received } of uploads) await received(/100 Continue/);
  expect(await statusOf('stalled')).toBe(503);
  await clock.pass(STALL_MS);
  for (const { socket, received } of uploads) {
    expect(await received(/}\n/)).toMatch(/HTTP\/1.1 408 .*"HTTP_TIMEOUT"/s);
    socket.write('0123456789');
    await once(socket, 'end');
  }
  expect(await statusOf('stalled')).toBe(404);
});

test.each([
  [PROGRESS_BYTES, 200],
  [1, 408],
])('an upload of %i bytes in most of each period gets %i', async (bytes, status) => {
  const { socket, received } = begin('PUT /api/v1/kv/slow', `content-length: ${3 * bytes}`, EXPECT);
  await received(/100 Continue/);
  for (let part = 0; part < 3; part++) {
    await clock.pass(STALL_MS - 1);
    socket.write(Buffer.alloc(bytes));
    // The node has read the part by the time it answers a later request.
    await statusOf('other');
  }
  expect(await received(/}\n/)).toContain(`HTTP/1.1 ${status} `);
});
