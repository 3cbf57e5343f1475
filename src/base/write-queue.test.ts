import { expect, test } from 'vitest';
import { concatBytes } from './bytes.ts';
import { PIECE_BYTES, WriteQueue } from './write-queue.ts';

/** Completes all pending writes when the test asks it to. */
class SlowSink {
  destroyed = false;
  writableLength = 0;
  readonly got: Uint8Array[] = [];
  #done: (() => void)[] = [];

  write(bytes: Uint8Array, done: () => void): void {
    this.got.push(bytes);
    this.writableLength += bytes.length;
    this.#done.push(done);
  }

  take(): void {
    this.writableLength = 0;
    for (const done of this.#done.splice(0)) done();
  }
}

const numbered = (length: number): Uint8Array => Uint8Array.from({ length }, (_, at) => at % 251);

test('a sink gets a piece at a time, and all of it in order', () => {
  const sink = new SlowSink();
  const unsent: number[] = [];
  const queue = new WriteQueue(sink, () => unsent.push(queue.unsentBytes));
  const bytes = numbered(3 * PIECE_BYTES);
  queue.send(bytes.subarray(0, 10));
  queue.send(bytes.subarray(10, 10));
  queue.send(bytes.subarray(10));
  expect([sink.writableLength, queue.unsentBytes]).toEqual([PIECE_BYTES, bytes.length]);
  while (queue.unsentBytes > 0) sink.take();
  expect([...new Set(unsent)]).toEqual([2 * PIECE_BYTES, PIECE_BYTES, 0]);
  expect(Buffer.compare(concatBytes(sink.got), bytes)).toBe(0);
});

test('a failed sink has no unsent bytes', () => {
  const sink = new SlowSink();
  const queue = new WriteQueue(sink, () => {});
  queue.send(numbered(2 * PIECE_BYTES));
  sink.destroyed = true;
  expect(queue.unsentBytes).toBe(0);
  sink.take();
  expect([queue.waitingBytes, sink.got.length]).toEqual([0, 1]);
});
