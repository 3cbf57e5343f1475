/** When connections are closed, depending on their unsent bytes and open requests. */

import { expect, test } from 'vitest';
import { asciiBytes } from '../../base/text.ts';
import { millis } from '../../base/units.ts';
import { request } from '../../core/protocol/testing/fixture.ts';
import { REQUEST } from '../../core/protocol/wire.ts';
import { newConnections } from './testing/connections.ts';

const limits = {
  connectionsMax: 9,
  pipelineMax: 64,
  unsentBytesMax: 100,
  unsentTotalBytesMax: 1_000,
  partialTotalBytesMax: 400_000,
  slowReaderMs: 1_000,
  openWorkMax: 1_000,
};
const REFUSED = { code: 'UNAVAILABLE', detail: null } as const;

/** `unsent`: each client's unsent bytes, as the port reports them. */
function bench(...ids: number[]) {
  const unsent = new Map<number, number>();
  const closed: number[] = [];
  const connections = newConnections(limits, {
    unsentBytes: (id) => unsent.get(id) ?? 0,
    close: (id) => void closed.push(id),
  });
  for (const id of ids) connections.open(id, millis(0));
  const ask = (id: number): number => connections.find(id)!.slots.push(1, REQUEST.GET, 0, 0);
  const answer = (id: number, slot: number): void => {
    connections.refuse(id, slot, REFUSED);
    connections.flush(millis(0));
  };
  return { connections, unsent, closed, ask, answer };
}

test('a slow client stays open while it reads; a client that stops reading is closed', () => {
  const { connections, unsent, closed } = bench(1, 2);
  for (const id of [1, 2]) {
    unsent.set(id, 900);
    connections.flow.drained(id, millis(100));
  }
  for (let now = 200; now <= 3_000; now += 100) {
    unsent.set(1, unsent.get(1)! - 10);
    connections.flow.closeSlowReaders(millis(now));
  }
  expect(closed).toEqual([2]);
});

test('a monitor that does not read is closed, and the client that it watches is not', () => {
  const { connections, unsent, closed } = bench(1, 2);
  const send = (id: number, line: string): void => {
    connections.receive(id, asciiBytes(`${line}\r\n`), millis(0));
    const connection = connections.find(id)!;
    connections.answerLocally(connection, connections.openSlot(connection, 0));
    connections.out.clear();
    connections.flush(millis(0));
  };
  send(1, 'MONITOR');
  unsent.set(1, 249);
  send(2, 'PING');
  expect(closed).toEqual([]);
  unsent.set(1, 250);
  send(2, 'PING');
  expect(closed).toEqual([1]);
});

/** Clients of Redis' protocol on a node that their unread replies fill. */
function filled(...sizes: number[]) {
  const it = bench(...sizes.map((_, at) => at + 1));
  const { connections, unsent } = it;
  /** Returns how many of the client's requests the node has accepted. */
  const send = (id: number, text: string): number => {
    connections.receive(id, asciiBytes(text), millis(0));
    return connections.find(id)!.requests;
  };
  for (const [at, size] of sizes.entries()) {
    send(at + 1, '\r\n');
    connections.flush(millis(0));
    connections.intake.release(connections.find(at + 1)!);
    connections.beginTurn(millis(0));
    unsent.set(at + 1, size);
  }
  for (const connection of connections.all()) connections.markDirty(connection);
  connections.flush(millis(0));
  const sweep = (now: number, ...readers: number[]): void => {
    for (const id of readers) unsent.set(id, unsent.get(id)! - 1);
    connections.flow.closeSlowReaders(millis(now));
    connections.beginTurn(millis(now));
  };
  return { ...it, send, sweep };
}

test('a full node delays clients with unread replies, and serves others one request at a time', () => {
  const { connections, unsent, closed, send, sweep } = filled(240, 240, 240, 240, 240, 0);
  const two = 'GET a\r\nHGET b c\r\n';
  expect([send(1, two), send(6, two)]).toEqual([0, 1]);
  for (let now = 100; now <= 3_000; now += 100) sweep(now, 1, 2, 3, 4, 5);
  expect([closed, connections.find(1)!.requests]).toEqual([[], 0]);
  unsent.set(2, 0);
  sweep(3_100);
  expect([closed, connections.find(1)!.requests > 0]).toEqual([[], true]);
});

test('a full node closes a client that has stopped reading, and not a larger one that reads', () => {
  const { closed, sweep } = filled(900, 200, 20);
  for (let now = 100; now <= 1_000; now += 100) sweep(now, 1);
  expect(closed).toEqual([]);
  for (let now = 1_100; now <= 3_000; now += 100) sweep(now, 1);
  expect(closed).toEqual([2]);
});

test('far above the total limit all clients wait, until one that does not read is closed', () => {
  const { connections, closed, send, sweep } = filled(900, 800, 0);
  expect(send(3, 'GET a\r\n')).toBe(0);
  for (const now of [100, 200]) sweep(now, 1);
  expect([closed, connections.find(3)!.requests]).toEqual([[2], 1]);
});

test('at twice the total limit, the clients with the most unsent bytes are closed', () => {
  const { unsent, closed, ask, answer } = bench(1, 2, 3);
  unsent.set(1, 1_200);
  answer(1, ask(1));
  // The client reads nearly everything before the node measures again.
  unsent.set(1, 100);
  unsent.set(2, 1_000);
  answer(2, ask(2));
  expect(closed).toEqual([]);
  unsent.set(3, 1_400);
  answer(3, ask(3));
  expect(closed).toEqual([3]);
});

test('the partial requests that have stalled longest are refused', () => {
  const { connections } = bench(1, 2, 3);
  const frame = request({ command: REQUEST.PUT, value: new Uint8Array(200_000) });
  const receive = (id: number, from: number, to: number, now: number): void =>
    connections.receive(id, frame.subarray(from, to), millis(now));
  receive(1, 0, 120_000, 1);
  receive(2, 0, 120_000, 2);
  receive(1, 120_000, 130_000, 3);
  const { requests } = connections.out;
  expect(requests.count).toBe(0);
  receive(3, 0, 120_000, 4);
  expect([requests.count, requests.connection[0], requests.error[0]]).toEqual([1, 2, 'OVERLOADED']);
  expect(connections.partialBytes).toBeLessThanOrEqual(limits.partialTotalBytesMax);
  connections.closed(3);
  receive(1, 130_000, frame.length, 5);
  expect([requests.count, requests.connection[1], requests.error[1]]).toEqual([2, 1, null]);
  expect(connections.partialBytes).toBe(0);
});

test('a closing connection closes when its last request is answered', () => {
  const { connections, closed, ask, answer } = bench(1);
  const slots = [ask(1), ask(1)];
  connections.close(1);
  answer(1, slots[0]!);
  expect(closed).toEqual([]);
  answer(1, slots[1]!);
  expect(closed).toEqual([1]);
});

test('a half-closed client stays until it has read its replies, or stops reading', () => {
  const [idle, stalled, steady] = [1, 2, 3];
  const { connections, unsent, closed, ask, answer } = bench(idle, stalled, steady);
  connections.halfClosed(idle);
  for (const id of [stalled, steady]) {
    const slot = ask(id);
    connections.halfClosed(id);
    connections.flush(millis(0));
    unsent.set(id, 30);
    answer(id, slot);
  }
  expect(closed).toEqual([idle]);
  for (let now = 100; now <= 3_000; now += 100) {
    expect(closed).not.toContain(steady);
    unsent.set(steady, unsent.get(steady)! - 1);
    connections.flow.closeSlowReaders(millis(now));
    connections.flush(millis(now));
  }
  expect([closed, connections.count]).toEqual([[idle, stalled, steady], 0]);
});

test('after large replies a half-closed client stays until the port has counted them', () => {
  const { connections, closed, ask } = bench(1);
  for (let n = 0; n < 5_000; n++) connections.refuse(1, ask(1), REFUSED);
  connections.halfClosed(1);
  connections.flush(millis(0));
  expect(closed).toEqual([]);
  connections.flow.closeSlowReaders(millis(100));
  connections.flush(millis(100));
  expect(closed).toEqual([1]);
});
