import { expect, test } from 'vitest';
import { NEVER } from '../../base/units.ts';
import type { WalConfig } from './state.ts';
import { wal } from './step.ts';
import { Bench, entry, hardState, tinyConfig } from './testing/bench.ts';

const MISS_CREDIT = 16;

/** A log whose disk completes each flush at once. */
class Writer {
  readonly bench: Bench;
  #index = 0;

  constructor(changes: Partial<WalConfig> = {}) {
    const config = tinyConfig({
      segmentBytes: 1 << 20,
      missCredit: MISS_CREDIT,
      waitAppendsMin: 0,
      ...changes,
    });
    this.bench = new Bench(config).open();
    this.bench.now = 1000;
  }

  /** Appends an entry, and returns whether its flush waits. */
  write(bytes = 8): boolean {
    const ticket = this.bench.append(entry(0, ++this.#index, 1, bytes));
    return this.bench.settle().durable < ticket;
  }

  endWait(): void {
    this.bench.now = wal.deadline(this.bench.state);
    this.bench.step({ kind: 'tick' });
    this.bench.settle();
  }
}

test('a steady stream of small appends takes one flush for two', () => {
  const writer = new Writer();
  for (let n = 0; n < MISS_CREDIT; n++) expect(writer.write()).toBe(false);
  const { stats } = writer.bench.state;
  const before = stats.flushes;
  for (let n = 0; n < 100; n++) expect(writer.write()).toBe(n % 2 === 0);
  expect(stats.flushes - before).toBe(50);
});

test('a client that waits for each write is delayed by 2 ms once in `missCredit` writes', () => {
  const writer = new Writer();
  const delays: number[] = [];
  for (let n = 0; n <= 10 * MISS_CREDIT; n++) {
    const { now } = writer.bench;
    if (!writer.write()) continue;
    writer.endWait();
    expect(writer.bench.durable).toBe(n + 1);
    delays.push(writer.bench.now - now);
  }
  expect(delays).toEqual(Array(10).fill(2));
});

test.each([
  ['half a block', {}, 2048, 0],
  ['a write 2 ms after the last', {}, 8, 2],
  ['`strict`', { durability: 'strict' }, 8, 0],
  ['`unsafe`', { durability: 'unsafe' }, 8, 0],
] as const)('%s never waits', (_, changes, bytes, pauseMs) => {
  const writer = new Writer(changes);
  for (let n = 0; n < 4 * MISS_CREDIT; n++) {
    expect(writer.write(bytes)).toBe(false);
    writer.bench.now += pauseMs;
  }
});

test.each([
  [7, false],
  [8, true],
])('with %i appends in each millisecond, flushes wait: %s', (appends, waits) => {
  const writer = new Writer({ waitAppendsMin: 8 });
  let hasWaited = false;
  for (let ms = 0; ms < 8; ms++, writer.bench.now++) {
    for (let n = 0; n < appends; n++) hasWaited = writer.write() || hasWaited;
  }
  expect(hasWaited).toBe(waits);
});

test('a vote never waits, and ends a wait', () => {
  const writer = new Writer({ missCredit: 1 });
  const { bench } = writer;
  writer.write();
  expect(writer.write()).toBe(true);
  for (const term of [1, 2]) expect(bench.append(hardState(0, term))).toBe(bench.settle().durable);
});

test('a failed log has no deadline left from a wait', () => {
  const writer = new Writer({ missCredit: 1, flushesInFlightMax: 2 });
  const { bench } = writer;
  bench.disk.failNext = { kind: 'write', code: 'EIO' };
  bench.append(entry(0, 1, 1));
  bench.append(entry(0, 2, 1));
  expect(wal.deadline(bench.state)).toBe(bench.now + 2);
  expect(bench.settle().failed).toBe(true);
  expect(wal.deadline(bench.state)).toBe(NEVER);
});
