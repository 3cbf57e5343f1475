/**
 * Imports a large RDB file into one node, exports it again, and shows each command's peak memory.
 *
 *   node test/system/memory/large-file.ts [MIB]       default: 2048. The node holds it all, and the disk several copies
 *
 * A quarter of the file is one list, and the rest are strings of 16 KiB, small strings and small hashes.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, rmSync, statSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { attempt } from '../../../src/base/attempt.ts';
import { addressText } from '../../../src/client/address.ts';
import { FileWriter } from '../../../src/core/rdb/file.ts';
import { RdbOutput } from '../../../src/core/rdb/output.ts';
import type { Value } from '../../../src/core/rdb/writer.ts';
import { sizeText } from '../../../src/terminal/progress.ts';
import { Pauses } from '../../../src/transfer/rdb/pauses.ts';
import { Cluster } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { residentBytesMax } from '../storms/figures.ts';

const MIB = 1024 * 1024;
const MEMORY_BYTES_MAX = 512 * MIB;
const POLL_MS = 50;
const mebibytes = Number(process.argv[2] ?? 2048);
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
  const count = 256 * mebibytes;
  yield { type: 'list', count, items: times(count, (at) => bytesOf(at, 1024)) };
  const field = (at: number) => ({
    name: Buffer.from(`f${at}`),
    value: bytesOf(at, 40),
    expiresAtMs: null,
  });
  for (let at = 0; at < 48 * mebibytes; at++) {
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

async function measure(words: readonly string[], expected: string): Promise<void> {
  const began = performance.now();
  const child = spawn(LAUNCHER, words, { stdio: ['ignore', 'inherit', 'pipe'] });
  let [said, peak] = ['', 0];
  child.stderr.on('data', (chunk) => {
    said += chunk;
  });
  const timer = setInterval(() => {
    peak = attempt(() => residentBytesMax(child.pid!)) || peak;
  }, POLL_MS);
  const [status] = await once(child, 'close').finally(() => clearInterval(timer));
  assert(status === 0 && said.endsWith(`${expected}\n`), said);
  const seconds = ((performance.now() - began) / 1000).toFixed(0);
  const size = sizeText(statSync(words[1]!).size);
  console.log(`${words[0]}: ${size}, ${expected} in ${seconds} s, peak memory ${sizeText(peak)}`);
  assert(peak > 0 && peak <= MEMORY_BYTES_MAX, `kv ${words[0]} has used too much memory`);
}

const folder = mkdtempSync(join(tmpdir(), 'apex-kv-large-file-'));
try {
  const [given, written] = [join(folder, 'in.rdb'), join(folder, 'out.rdb')];
  const keys = writeFile(given);
  const quota = ['--quota', `${Math.ceil(1.5 * mebibytes) + 16}MiB`];
  const argsOf = (flags: readonly string[]) => ['serve', ...flags, '--wal-dir', folder, ...quota];
  const cluster = await Cluster.boot({ name: 'large', folder, size: 1, argsOf }, false);
  try {
    await measure(
      ['import', given, '--to', addressText(cluster.address(1))],
      `imported ${keys} keys`,
    );
    await measure(['export', written, '--http', cluster.httpAddress(1)], `exported ${keys} keys`);
  } finally {
    await cluster.close();
  }
} finally {
  rmSync(folder, { recursive: true });
}
