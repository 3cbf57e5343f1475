import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeCommands } from '../../core/protocol/resp/client.ts';
import { dialectOf } from './detect.ts';
import type { Dialect, Request } from './dialect.ts';

const corpus = new URL('../../../clients/conformance/requests.json', import.meta.url);
const FRAMES = [...readFileSync(corpus, 'utf8').matchAll(/"frame": "(\w+)"/g)].map(([, hex]) =>
  Buffer.from(hex!, 'hex'),
);
const LINES = ['MULTI', 'SET lock me NX PX 5', 'EXEC', 'EVAL script 1 lock', 'TEST STATUS'];
const STREAMS = [Buffer.concat(FRAMES), encodeCommands(LINES.map((line) => line.split(' ')))];

/** As a relay does it, when the bytes arrive in pieces of this size. */
function requestsIn(bytes: Uint8Array, pieceBytes: number): Request[] {
  const requests: Request[] = [];
  let dialect: Dialect | null = null;
  for (let [from, to] = [0, 0]; to < bytes.length;) {
    to = Math.min(bytes.length, to + pieceBytes);
    dialect ??= dialectOf(bytes.subarray(0, to));
    while (from < to) {
      const request = dialect?.cut(bytes.subarray(from, to)) ?? null;
      if (request === null) break;
      requests.push(request);
      from += request.bytes.length;
    }
  }
  return requests;
}

const textsOf = (requests: readonly Request[]) =>
  requests.flatMap(({ command, control }) => command?.text ?? control?.words ?? []);

test('damaged requests pass unchanged, and their texts do not depend on the pieces', async () => {
  expect(textsOf(requestsIn(STREAMS[0]!, 1)).length).toBeGreaterThan(10);
  const damage = fc.array(fc.tuple(fc.nat(), fc.constantFrom(0, 1, 0x7f, 0xff)), { maxLength: 4 });
  await fc.assert(
    fc.property(fc.constantFrom(...STREAMS), damage, (stream, changes) => {
      const bytes = Uint8Array.from(stream);
      for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
      const requests = requestsIn(bytes, 7);
      const passed = Buffer.concat(requests.map((request) => request.bytes));
      expect(passed.equals(bytes.subarray(0, passed.length))).toBe(true);
      expect(textsOf(requests)).toEqual(textsOf(requestsIn(bytes, bytes.length)));
    }),
    { numRuns: 300, seed: 1 },
  );
});
