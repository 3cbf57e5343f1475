import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { encodeCommandList } from '../core/commands/payload.ts';
import { argumentsOf, BATCH_WORK_MAX, Batcher, type BatchSender } from './batcher.ts';

/** A batch has two units, and stays in flight until the test ends it. */
function start(given: Partial<BatchSender> = {}) {
  const sent: (PromiseWithResolvers<unknown> & { units: string; payload: Uint8Array })[] = [];
  const batcher = new Batcher({
    limits: { commands: 2, words: 100, bytes: 1000 },
    head: () => [['HEAD']],
    send(payload, { from, to }) {
      sent.push({ ...Promise.withResolvers(), units: `${from}-${to}`, payload });
      return sent.at(-1)!.promise;
    },
    ...given,
  });
  const write = (count: number, isSequel = false): void => {
    for (let unit = 0; unit < count; unit++) batcher.write(['DEL', unit], 0, isSequel);
  };
  const seen = () => nextTurn().then(() => sent.map(({ units }) => units).join(' '));
  return { batcher, sent, write, seen };
}

test('at most four batches are in flight, and the fifth makes its writer wait', async () => {
  const { batcher, sent, write, seen } = start();
  write(10);
  expect([await seen(), batcher.isFull]).toEqual(['0-2 2-4 4-6 6-8', true]);
  sent[2]!.resolve(null);
  await batcher.room();
  expect(await seen()).toMatch(/ 8-10$/);
});

test('a sequel waits for every batch before it', async () => {
  const { sent, write, seen } = start();
  write(4);
  write(2, true);
  sent[1]!.resolve(null);
  expect(await seen()).toBe('0-2 2-4');
  sent[0]!.resolve(null);
  expect(await seen()).toBe('0-2 2-4 4-6');
});

test('a batch that came too early is sent once more, after the earlier ones', async () => {
  const { batcher, sent, write, seen } = start();
  write(4);
  sent[1]!.resolve('early');
  expect(await seen()).toBe('0-2 2-4');
  sent[0]!.resolve(null);
  expect(await seen()).toBe('0-2 2-4 2-4');
  sent[2]!.resolve('early');
  await expect(batcher.drain()).rejects.toThrow(/lost changes/);
});

test('a large batch is halved down to one unit, and nothing follows a failure', async () => {
  const { batcher, sent, write, seen } = start();
  const error = { code: 'TRANSACTION_TOO_LARGE' };
  write(2);
  sent[0]!.reject(error);
  expect(await seen()).toBe('0-2 0-1');
  sent[1]!.reject(error);
  await expect(batcher.drain()).rejects.toBe(error);
  write(2);
  await expect(batcher.room()).rejects.toBe(error);
  expect(await seen()).toBe('0-2 0-1');
});

test('a large batch is cut at a seam only if it has no other place', async () => {
  const { batcher, sent, seen } = start({ limits: { commands: 4, words: 100, bytes: 1000 } });
  for (const isJoined of [true, true, false, false]) {
    batcher.add(argumentsOf(['DEL', 'k']), 0);
    if (isJoined) batcher.seam();
    else batcher.endUnit();
  }
  const error = { code: 'TRANSACTION_TOO_LARGE' };
  sent[0]!.reject(error);
  expect(await seen()).toBe('0-4 0-3');
  sent[1]!.reject(error);
  expect(await seen()).toBe('0-4 0-3 0-1');
});

test('a batch is full when its units are known to cost much work', async () => {
  const { batcher, seen } = start();
  batcher.add(argumentsOf(['DEL', 'k']), 0);
  batcher.endUnit(BATCH_WORK_MAX);
  expect(await seen()).toBe('0-1');
});

test('units may be words of the head', () => {
  const { sent, write } = start({ joinsWords: true });
  write(2);
  const words = ['HEAD', 'DEL', '0', 'DEL', '1'];
  expect(sent[0]!.payload).toEqual(encodeCommandList([{ words, protocol: 2 }]));
});
