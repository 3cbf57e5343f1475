import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { BackupFile, FileWriter } from './file.ts';
import { MemoryPlace } from './testing/backup-stage.ts';

const LOG = { group: 0, after: 0, index: 1, term: 1, from: 0, time: 1, offset: 0, quietUntil: 0 };

function fileOf(pieces: readonly Uint8Array[], more = {}): Promise<Buffer> {
  const writer = new FileWriter();
  async function* chunks() {
    yield writer.header;
    const section = yield* writer.section(pieces);
    yield writer.end({ kind: 'log', cluster: 'a', groups: [{ ...LOG, ...section }], ...more });
  }
  return buffer(chunks());
}

async function contentOf(bytes: Buffer): Promise<Buffer> {
  const place = new MemoryPlace();
  place.files.set('file', bytes);
  const file = await BackupFile.open(place, { name: 'file', bytes: bytes.length }, 'log');
  return await buffer(file.read(file.manifest.groups[0]!));
}

test('a file of several chunks gives back its pieces', async () => {
  const pieces = [1, 2, 3].map((byte) => Buffer.alloc(700_000, byte));
  expect((await contentOf(await fileOf(pieces))).equals(Buffer.concat(pieces))).toBe(true);
});

test('a long file is read ahead, and a failed read counts only when its bytes are due', async () => {
  const pieces = Array.from({ length: 17 }, () => randomBytes(2 ** 20));
  const bytes = await fileOf(pieces);
  expect((await contentOf(bytes)).equals(Buffer.concat(pieces))).toBe(true);

  const place = new MemoryPlace();
  place.files.set('file', bytes);
  const file = await BackupFile.open(place, { name: 'file', bytes: bytes.length }, 'log');
  const read = place.read.bind(place);
  let reads = 0;
  place.read = (...range) => (++reads === 1 ? read(...range) : Promise.reject(new Error('broken')));
  const readsAtChunks: number[] = [];
  const readAll = async () => {
    for await (const _ of file.read(file.manifest.groups[0]!)) readsAtChunks.push(reads);
  };
  await expect(readAll()).rejects.toThrow('broken');
  // The first read of 8 MiB holds seven whole chunks.
  expect(readsAtChunks).toEqual(Array(7).fill(2));
});

test('a flip in any byte, and a cut at any length, is damage', async () => {
  const bytes = await fileOf([Buffer.from('some entries')]);
  const codes = new Set<string>();
  for (let at = 0; at < bytes.length; at++) {
    const flipped = Buffer.from(bytes);
    flipped[at]! ^= 1 << (at % 8);
    for (const wrong of [flipped, bytes.subarray(0, at)]) {
      codes.add(await contentOf(wrong).then(String, ({ code }) => code));
    }
  }
  expect([...codes]).toEqual(['BACKUP_DAMAGED']);
});

test('a later format is refused as too new, and not as damaged', async () => {
  const bytes = await fileOf([], { version: 3 });
  bytes.writeUInt32LE(3, 8);
  await expect(contentOf(bytes)).rejects.toThrow(/DATA_DIR_TOO_NEW file has format 3/);
});
