import { describe, expect, test } from 'vitest';
import { nodeId } from '../../base/units.ts';
import { decimalDigits, transmissionsMax } from './gossip.ts';
import { encodeMessage } from './message.ts';
import { swim } from './step.ts';
import { bitLength } from './suspicion.ts';
import {
  claim,
  configOf,
  feed,
  type Lone,
  newLone,
  say,
  startedLone,
  stateOf,
} from './testing/member.ts';

/** Each ack piggybacks updates. Member 2 pings as often as the test needs. */
function ackOf(lone: Lone) {
  say(lone, { from: 2, kind: 'ping', sequence: 1 });
  const ack = lone.sent[0];
  if (ack === undefined) throw new Error('no ack');
  return ack;
}

function listening(size: number, datagramBytesMax = 1400): Lone {
  const lone = startedLone(configOf(1, size, { datagramBytesMax }));
  say(lone, { from: 2, kind: 'table' });
  // "2 is alive" is an update too. Use up its transmissions.
  while (lone.state.broadcasts.size > 0) ackOf(lone);
  return lone;
}

describe('integer logarithms', () => {
  test('digits are ceil(log10(n + 1)), bits are ceil(log2(n + 1))', () => {
    expect([1, 9, 10, 99, 100, 999, 1000].map(decimalDigits)).toEqual([1, 1, 2, 2, 3, 3, 4]);
    expect([1, 2, 3, 4, 7, 8, 100, 65_535].map(bitLength)).toEqual([1, 2, 2, 3, 3, 4, 7, 16]);
  });
});

describe('piggybacking (S15)', () => {
  test('each update is sent exactly the stated number of times', () => {
    for (const size of [3, 9, 10, 99, 100]) {
      const lone = listening(size);
      say(lone, { from: 2, updates: [claim(3, 'alive', 2)] });
      let times = 0;
      while (ackOf(lone).updates.length > 0) times++;
      expect(times).toBe(transmissionsMax(lone.state));
      expect(times).toBe(4 * decimalDigits(size));
    }
  });

  test('a newer update about a member replaces the older one and resets the count', () => {
    const lone = listening(3);
    say(lone, { from: 2, updates: [claim(3, 'alive', 2)] });
    ackOf(lone);
    say(lone, { from: 2, updates: [claim(3, 'suspect', 2)] });
    let times = 0;
    for (let ack = ackOf(lone); ack.updates.length > 0; ack = ackOf(lone)) {
      expect(ack.updates).toEqual([claim(3, 'suspect', 2)]);
      times++;
    }
    expect(times).toBe(4);
  });

  test('the least-sent update goes first, the newest on a tie, within the size limit', () => {
    const lone = listening(200, 896);
    const ids = Array.from({ length: 100 }, (_, at) => at + 50);
    for (const id of ids) say(lone, { from: 2, updates: [claim(id, 'alive', 1)] });
    const first = ackOf(lone).updates.map((update) => update.id);
    expect(first.slice(0, 3)).toEqual([149, 148, 147]);
    const second = ackOf(lone).updates.map((update) => update.id);
    expect(new Set([...first, ...second]).size).toBe(first.length + second.length);
    say(lone, { from: 2, updates: [claim(10, 'alive', 1)] });
    const third = ackOf(lone);
    expect(third.updates[0]?.id).toBe(10);
    const room = 896 - encodeMessage(third).length;
    expect(room).toBeGreaterThanOrEqual(0);
    expect(room).toBeLessThan(32);
  });

  test('every datagram to a suspect carries the suspicion, without counting as a transmission', () => {
    const lone = listening(4);
    say(lone, { from: 3, updates: [claim(2, 'suspect', 1)] });
    for (let times = 0; times < 20; times++) {
      expect(ackOf(lone).updates).toContainEqual(claim(2, 'suspect', 1));
    }
  });
});

describe('full table sync', () => {
  test('S17: a late joiner gets the whole table, in pieces within the size limit', () => {
    const lone = listening(2, 896);
    for (let id = 3; id <= 120; id++) say(lone, { from: 2, updates: [claim(id, 'alive', id)] });
    say(lone, { from: 2, updates: [claim(50, 'suspect', 50), claim(51, 'left', 51)] });
    say(lone, { from: 200, kind: 'sync', updates: [claim(201, 'alive', 3)] });
    expect(lone.sent.length).toBeGreaterThan(4);
    const joiner = newLone(configOf(200, 200, { peers: [] }));
    feed(joiner, { kind: 'tick' });
    for (const piece of lone.sent) {
      expect(piece.kind).toBe('table');
      const bytes = encodeMessage({ ...piece, target: nodeId(200) });
      expect(bytes.length).toBeLessThanOrEqual(896);
      feed(joiner, { kind: 'datagram', bytes });
    }
    expect(joiner.state.joined).toBe(true);
    for (const id of [1, 2, 3, 49, 120, 201]) expect(stateOf(joiner, id)).toMatch(/^alive/);
    expect([stateOf(joiner, 50), stateOf(joiner, 51)]).toEqual(['unknown', 'unknown']);
  });

  test('members known only from an address list are not sent', () => {
    const lone = startedLone(configOf(1, 5));
    say(lone, { from: 2, kind: 'sync' });
    const records = lone.sent.flatMap((piece) => piece.updates);
    expect(records).toEqual([claim(2, 'alive', 1)]);
  });

  test('the receiver’s record comes first', () => {
    const lone = listening(5);
    for (let id = 2; id <= 5; id++) say(lone, { from: id });
    say(lone, { from: 5, kind: 'sync', sender: claim(5, 'alive', 1) });
    expect(lone.sent[0]?.updates[0]).toEqual(claim(5, 'alive', 1));
  });

  test('a table is requested every period until one arrives', () => {
    const lone = newLone(configOf(1, 4));
    const asks = (): number => lone.sent.filter((message) => message.kind === 'sync').length;
    const nextPeriod = (): void => {
      for (const { period } = lone.state; lone.state.period === period;) {
        lone.now = swim.deadline(lone.state);
        feed(lone, { kind: 'tick' });
      }
    };
    feed(lone, { kind: 'tick' });
    expect(asks()).toBe(1);
    for (let times = 0; times < 6; times++) {
      nextPeriod();
      expect(asks()).toBeGreaterThanOrEqual(1);
    }
    say(lone, { from: 2, kind: 'table' });
    nextPeriod();
    expect(asks()).toBe(0);
  });
});
