import { expect, test } from 'vitest';
import { latin1, latin1Bytes } from '../commands/arguments.ts';
import { CHANGE } from './change-lane.ts';
import { History, HistoryReader } from './history.ts';

/** An entry that deletes these keys in one revision. */
function remove(history: History, group: number, revision: number, ...names: string[]): void {
  history.follow(group, revision - 1);
  for (const name of names) {
    const key = { key: latin1Bytes(name), keyAt: 0, keyBytes: name.length };
    history.remove(CHANGE.DELETE, revision, 0, key);
  }
  history.commit(revision);
}

function keysAfter(history: History, revisions: readonly number[]): string[] {
  const record = new HistoryReader(history);
  const keys: string[] = [];
  for (let at = history.seek(revisions); at < history.end; at = record.next) {
    record.read(at);
    if (record.revision > revisions[record.group]!) keys.push(latin1(record.key));
  }
  return keys;
}

test('a full history keeps its size, and has every change after its floor', () => {
  const history = new History(4096);
  const keysOf = (revision: number) => [`a${revision}`, `b${revision}`, `c${revision}`];
  for (let revision = 1; revision <= 500; revision++) {
    remove(history, 0, revision, ...keysOf(revision));
    const floor = history.floors[0]!;
    const kept = Array.from({ length: revision - floor }, (_, n) => keysOf(floor + 1 + n));
    expect(keysAfter(history, [floor])).toEqual(kept.flat());
    expect(kept.length).toBeGreaterThanOrEqual(Math.min(revision, 50));
    expect(history.bytes).toBeLessThanOrEqual(4096);
  }
  expect(history.holds([history.floors[0]! - 1])).toBe(false);
});

test("a busy group does not move a quiet group's floor past its last change", () => {
  const history = new History(1024);
  remove(history, 1, 8, 'quiet');
  for (let revision = 1; revision <= 200; revision++) remove(history, 0, revision, 'busy');
  expect([history.holds([200, 8]), history.holds([200, 7])]).toEqual([true, false]);
});

test('a record that is larger than a chunk is kept whole', () => {
  const history = new History(1024);
  remove(history, 0, 1, 'a', 'k'.repeat(500), 'b');
  expect(keysAfter(history, [0])).toEqual(['a', 'k'.repeat(500), 'b']);
});

test.each([20, 1])('a store that jumps to revision %i makes it start over', (revision) => {
  const history = new History(1024);
  remove(history, 0, 5, 'old');
  remove(history, 0, revision + 1, 'new');
  expect([history.gaps, history.floors]).toEqual([1, [revision]]);
  expect(keysAfter(history, [revision])).toEqual(['new']);
});
