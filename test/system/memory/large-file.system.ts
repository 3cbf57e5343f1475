/**
 * Imports a large RDB file into one node, exports it again, and shows each command's peak memory.
 * The node holds it all, and the disk several copies.
 *
 * A quarter of the file is one list, and the rest are strings of 16 KiB, small strings and small hashes.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { closeSync, openSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../../src/base/attempt.ts';
import { FileWriter } from '../../../src/core/rdb/file.ts';
import { RdbOutput } from '../../../src/core/rdb/output.ts';
import type { Value } from '../../../src/core/rdb/writer.ts';
import { sizeText } from '../../../src/terminal/progress.ts';
import { Pauses } from '../../../src/transfer/rdb/pauses.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { sized } from '../harness/size.ts';
import { residentBytesMax } from '../storms/figures.ts';

const MIB = 1024 * 1024;
const FILE_MIB = sized(256, 256, 2048);
/** A command that held the whole file beside Node's own memory would exceed this. */
const MEMORY_BYTES_MAX = sized(352, 352, 512) * MIB;
const POLL_MS = 50;
const noise = new Uint8Array(randomBytes(MIB));

/** Random bytes, so that the file cannot be compressed. */
const bytesOf = (number: number, length: number): Uint8Array => {
  const at = (number * 7919) % (MIB - length);
  return noise.subarray(at, at + length);
};

function* times<Item>(count: number, itemOf: (number: number) => Item): Generator<Item> {
  for (let number = 0; number < count; number++) yield itemOf(number);
}

function* values(): Generator<Value> {
  const count = 256 * FILE_MIB;
  yield { type: 'list', count, items: times(count, (at) => bytesOf(at, 1024)) };
  const field = (at: number) => ({
    name: Buffer.from(`f${at}`),
    value: bytesOf(at, 40),
    expiresAtMs: null,
  });
  for (let at = 0; at < 48 * FILE_MIB; at++) {
    yield { type: 'string', value: bytesOf(at, 16 * 1024) };
    yield { type: 'string', value: bytesOf(at, 100) };
    yield { type: 'hash', hasTimes: false, count: 5, items: times(5, field) };
  }
}

/** Returns the number of keys. */
function writeFile(path: string): number {
  const [fd, pauses] = [openSync(path, 'w'), new Pauses()];
  const file = new FileWriter(
    new RdbOutput(pauses, (source, at, count) => void writeSync(fd, source, at, count)),
  );
  let keys = 0;
  for (const value of values()) {
    const job = file.key(
      { database: 0, name: Buffer.from(`key:${keys++}`), expiresAtMs: null },
      value,
    );
    while (pauses.advance(job).done !== true);
  }
  file.end();
  closeSync(fd);
  return keys;
}

async function measure(
  fixture: Fixture,
  words: readonly string[],
  expected: string,
): Promise<void> {
  const began = performance.now();
  const started = fixture.start([LAUNCHER, ...words]);
  let peak = 0;
  const timer = setInterval(() => {
    peak = attempt(() => residentBytesMax(started.child.pid!)) || peak;
  }, POLL_MS);
  await started.succeed().finally(() => clearInterval(timer));
  assert(started.stderr.endsWith(`${expected}\n`), started.stderr);
  const seconds = ((performance.now() - began) / 1000).toFixed(0);
  const size = sizeText(statSync(words[1]!).size);
  console.log(`${words[0]}: ${size}, ${expected} in ${seconds} s, peak memory ${sizeText(peak)}`);
  assert(peak > 0 && peak <= MEMORY_BYTES_MAX, `kv ${words[0]} has used too much memory`);
}

systemTest('rdb: import and export do not hold the file in memory', async (fixture) => {
  const [given, written] = [join(fixture.folder, 'in.rdb'), join(fixture.folder, 'out.rdb')];
  const keys = writeFile(given);
  const flags = ['--quota', `${Math.ceil(1.5 * FILE_MIB) + 16}MiB`];
  const cluster = await fixture.cluster({ size: 1, flags });
  await measure(fixture, ['import', given, '--to', cluster.nodes()], `imported ${keys} keys`);
  await measure(
    fixture,
    ['export', written, '--http', cluster.httpAddress(1)],
    `exported ${keys} keys`,
  );
});
