import { expect, test } from 'vitest';
import { BLOCK_HEADER_BYTES, readBlockHeader, sealBlock } from '../core/engine/snapshot/format.ts';
import { writeFull } from './full.ts';
import { LoneNode, MemoryPlace } from './testing/backup-stage.ts';

/** Gives every block the right CRCs again, as a node would that has damaged a value in its memory. */
function resealed(bytes: Buffer): Buffer {
  for (let at = 0; at < bytes.length;) {
    const header = readBlockHeader(bytes, at);
    if (typeof header === 'string') throw new Error(header);
    const end = at + BLOCK_HEADER_BYTES + header.bodyBytes;
    sealBlock(bytes.subarray(at, end), header);
    at = end;
  }
  return bytes;
}

test('a backup appears only if the records of its snapshot give the digest in the head', async () => {
  const node = await LoneNode.boot();
  await node.run('SET key a-value', 'HSET hash field value', 'SET brief value EX 1000');
  const full = (await node.backUp()).archive.fulls[0]!;
  const whole = Buffer.concat(await Array.fromAsync(full.read(full.manifest.groups[0]!)));
  const changed = Buffer.from(whole);
  changed.write('b', whole.indexOf('a-value'));
  const place = new MemoryPlace();
  const job = { place, name: 'a.apexkv', cluster: full.manifest.cluster, groups: 1 };
  const write = (...pieces: Buffer[]) =>
    writeFull({ ...job, origin: 'create' }, async () => ({ pieces, time: 0 }));
  await expect(write(changed)).rejects.toThrow(/is damaged \(DAMAGED\)/);
  await expect(write(resealed(changed))).rejects.toThrow(/is damaged \(WRONG_CONTENT\)/);
  await expect(write(whole.subarray(0, -48))).rejects.toThrow(/is damaged \(TRUNCATED\)/);
  expect(await place.list('')).toEqual([]);
  const { manifest } = await write(whole.subarray(0, -100), whole.subarray(-100));
  expect(manifest.groups[0]!.keys).toBe(3);
});
