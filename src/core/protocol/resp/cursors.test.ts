import { expect, test } from 'vitest';
import { newIdentity } from '../../access/users.ts';
import { CURSOR_BYTES_MAX, CURSORS_MAX, type Cursor, Cursors } from './cursors.ts';

const userNamed = (name: string) => ({ ...newIdentity().user!, name });
const [ANN, BOB, CY] = [userNamed('ann'), userNamed('bob'), userNamed('cy')];
const PLAIN = { count: 1, idleMs: 100, isResp3: false, at: 0, unread: 1, total: 2, usedAt: 0 };
const cursorOf = (user: Cursor['user']): Cursor => ({ ...PLAIN, user, rows: new Uint8Array(10) });

test('one user may take half of the cursors, and idle ones make room', () => {
  const cursors = new Cursors();
  let word = 0;
  for (const user of [ANN, BOB]) {
    expect(cursors.hasRoom(user, 0)).toBe(true);
    for (let n = 0; n < CURSORS_MAX / 2; n++) cursors.add(cursorOf(user), () => word++);
    expect(cursors.hasRoom(user, 0)).toBe(false);
  }
  cursors.expire(100);
  expect(cursors.hasRoom(CY, 0)).toBe(false);
  cursors.expire(101);
  expect(cursors.hasRoom(ANN, 0)).toBe(true);
});

test('one user may take half of the memory', () => {
  const cursors = new Cursors();
  const id = cursors.add(cursorOf(ANN), () => -1);
  expect(id).toBe(Number.MAX_SAFE_INTEGER);
  const half = CURSOR_BYTES_MAX / 2;
  expect([cursors.hasRoom(ANN, half - 9), cursors.hasRoom(BOB, half)]).toEqual([false, true]);
});
