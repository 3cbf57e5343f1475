/** SETBIT at random offsets of a large bitmap and of a small one, in turns. Both start with random bits. */
import { randomBytes, randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { textOf } from '../../src/core/protocol/resp/client.ts';
import { type Add, MIB } from '../backlog/figures.ts';
import { startNodes } from '../backlog/site.ts';
import { send } from '../backlog/values.ts';
import type { Server } from '../driver/contestant.ts';
import { cpuMicrosOf } from '../driver/processes.ts';
import { inTurns, median, ratioOf, sum } from '../driver/rounds.ts';

interface Plan {
  readonly memoryMib: number;
  readonly bitmapMib: number;
  readonly flips: number;
  readonly rounds: number;
}

interface Bitmap {
  readonly key: string;
  /** What the nodes should have. */
  readonly bytes: Buffer;
}

const BATCH = 16;
const SETTLING_MS = 500;

/** Flips random bits, and checks their old values. Returns the microseconds of CPU that all nodes took for each. */
async function cpuMicrosOfFlips(nodes: Server, { key, bytes }: Bitmap, count: number) {
  const flips = Array.from({ length: count }, () => {
    const [byte, bit] = [randomInt(bytes.length), randomInt(8)];
    const old = (bytes[byte]! >> (7 - bit)) & 1;
    bytes[byte]! ^= 0x80 >> bit;
    return { offset: 8 * byte + bit, old };
  });
  const micros = () => sum(nodes.pids.map(cpuMicrosOf));
  const before = micros();
  await send(nodes, {
    count,
    batch: BATCH,
    wordsOf: (at) => ['SETBIT', key, `${flips[at]!.offset}`, `${1 - flips[at]!.old}`],
    check(reply, at) {
      const { offset, old } = flips[at]!;
      if (textOf(reply) !== `${old}`) throw new Error(`bit ${offset} of ${key} is wrong`);
    },
  });
  // Followers apply the last commands after their replies.
  await sleep(SETTLING_MS);
  return (micros() - before) / count;
}

export async function measureSetbit({ memoryMib, bitmapMib, flips, rounds }: Plan, add: Add) {
  const bitmaps = [bitmapMib, 1].map((mib) => ({ key: `${mib}`, bytes: randomBytes(mib * MIB) }));
  const wordsOf = (at: number) => ['SET', bitmaps[at]!.key, bitmaps[at]!.bytes];
  const fill = (it: Server) => send(it, { count: bitmaps.length, batch: 1, wordsOf });
  await using nodes = await startNodes(memoryMib, { size: 3, fill });
  const [large, small] = await inTurns(bitmaps, { rounds, warmUps: 1 }, (bitmap) =>
    cpuMicrosOfFlips(nodes, bitmap, flips),
  );
  add(`CPU µs of three nodes in ${bitmapMib} MiB`, median(large!));
  add('CPU µs of three nodes in 1 MiB', median(small!));
  add(`CPU in ${bitmapMib} MiB ÷ in 1 MiB`, ratioOf(large!, small!)!.median, { most: 2 });
}
