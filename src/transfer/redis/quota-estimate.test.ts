import { expect, test } from 'vitest';
import { bytesOf, Replica } from '../../core/apply/testing/fixture.ts';
import { reply, type Words } from '../../core/apply/testing/fixture-words.ts';
import type { Part } from '../parts.ts';
import { QuotaEstimate } from './quota-estimate.ts';

const KINDS: Readonly<Record<string, (name: string) => [Part, ...Words[]]>> = {
  list: (name) => [{ type: 'list', elements: [bytesOf(name)] }, `RPUSH k ${name}`],
  set: (name) => [{ type: 'set', elements: [bytesOf(name)] }, `SADD k ${name}`],
  zset: (name) => [{ type: 'zset', elements: [name, '1'].map(bytesOf) }, `ZADD k 1 ${name}`],
  hash: (name) => [{ type: 'hash', elements: [name, 'v'].map(bytesOf) }, `HSET k ${name} v`],
  'hash with expiring fields': (name) => [
    { type: 'hash', elements: [name, 'v'].map(bytesOf), expiresAt: [9000] },
    `HSETEX k EX 9 FIELDS 1 ${name} v`,
  ],
  stream: (name) => [
    {
      type: 'stream',
      head: null,
      pending: [],
      entries: [{ id: '', fields: ['f', name].map(bytesOf) }],
    },
    `XADD k * f ${name}`,
  ],
};

test.each(Object.keys(KINDS))('the estimate of a growing %s equals MEMORY USAGE', (kind) => {
  const [replica, estimate] = [Replica.formed(), new QuotaEstimate()];
  for (let n = 0; n < 520; n++) {
    const [part, ...commands] = KINDS[kind]!(`name:${n}`);
    estimate.add(part);
    const usage = reply(replica, ...commands, 'MEMORY USAGE k')
      .split(':')
      .at(-1);
    expect(Number(usage)).toBe(65 + estimate.bytes);
  }
});

test.each([
  [1000, 100, 0],
  [1000, 300, 300_000],
])('of a list with %i elements of %i bytes, %i bytes can leave memory', (count, bytes, movable) => {
  const estimate = new QuotaEstimate();
  estimate.add({ type: 'list', elements: Array(count).fill(new Uint8Array(bytes)) });
  expect(estimate.movableBytes).toBe(movable);
});
