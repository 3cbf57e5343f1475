/** Flow control, limits and closing of gRPC connections. */
import { expect, test } from 'vitest';
import { GrpcClient, type GrpcEvent, REFUSED } from '../../../sim/workloads/etcd/grpc-client.ts';
import { concatBytes, fromHex } from '../../base/bytes.ts';
import { millis } from '../../base/units.ts';
import { Arena } from '../../core/arena.ts';
import { ETCD_ERROR, GRPC } from '../../core/etcd/errors.ts';
import { type Call, type CallEvent, OK } from '../../core/protocol/grpc/call.ts';
import { METHOD, type Method } from '../../core/protocol/grpc/methods.ts';
import { putBytes } from '../../core/protocol/http/bytes.ts';
import { FAULT, FLAG, FRAME, kindOf, putHead } from '../../core/protocol/http/frames.ts';
import { encodeHeaders } from '../../core/protocol/http/hpack.ts';
import {
  CONGESTED_BYTES,
  IDLE_FRAMES_MAX,
  PERIOD_MS,
  RESETS_MAX,
} from '../../core/protocol/http/limits.ts';
import type { ConnectionLimits } from '../config.ts';
import { echo, HttpBench } from './testing/http-bench.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const SMALL = Uint8Array.of(1, 2, 3);

/** The services do nothing, unless the test sets `bench.serve`. */
function setUp(limits: Partial<ConnectionLimits> = {}, windowBytes = 65_535) {
  const bench = new HttpBench(limits);
  const events: CallEvent[] = [];
  bench.serve = (event) => events.push(event);
  return { bench, events, ...dial(bench, windowBytes) };
}

function dial(bench: HttpBench, windowBytes = 65_535) {
  const socket = bench.connect();
  const client = new GrpcClient(windowBytes);
  /** Exchanges bytes until both sides are silent. */
  const talk = (extra: Uint8Array = new Uint8Array(0)): GrpcEvent[] => {
    const heard: GrpcEvent[] = [];
    let bytes = concatBytes([client.take(), extra]);
    do {
      bench.write(socket, bytes);
      heard.push(...client.receive(concatBytes(socket.received.splice(0))));
      bytes = client.take();
    } while (bytes.length > 0);
    return heard;
  };
  const ask = (method: Method, message: Uint8Array = SMALL): number => {
    const id = client.start(method);
    client.send(id, message, method.shape !== 'streams');
    return id;
  };
  talk();
  return { socket, client, talk, ask };
}

function frame(
  type: number,
  flags: number,
  stream: number,
  payload: Uint8Array | string = '',
): Uint8Array {
  const bytes = typeof payload === 'string' ? fromHex(payload) : payload;
  const arena = new Arena();
  putHead(arena, kindOf(type, flags), stream, bytes.length);
  putBytes(arena, bytes);
  return arena.take().slice();
}

const times = (count: number, bytes: Uint8Array) => concatBytes(Array(count).fill(bytes));
const kinds = (events: readonly { kind: string }[]) => events.map(({ kind }) => kind);
const PING = frame(FRAME.PING, 0, 0, new Uint8Array(8));

test('a stalled stream does not pause its connection, and its source waits for `writable`', () => {
  const { bench, events, socket, client, talk, ask } = setUp({ unsentBytesMax: 100 * KIB });
  const watch = ask(METHOD.Watch);
  client.stall(watch, true);
  talk();
  const { call } = events[0]!;
  call.sendParts([new Uint8Array(MIB), new Uint8Array(MIB)]);
  expect([talk(), call.isWritable, socket.isPaused]).toEqual([[], false, false]);
  bench.serve = echo;
  const put = ask(METHOD.Put);
  expect(talk()).toMatchObject([
    { id: put, bytes: SMALL },
    { id: put, code: GRPC.OK },
  ]);
  bench.serve = (event) => events.push(event);
  client.stall(watch, false);
  expect(talk()).toMatchObject([{ id: watch, bytes: { length: 2 * MIB } }]);
  expect(kinds(events)).toEqual(['begin', 'message', 'writable']);
});

test('a client that does not read a stream gets no more window for its requests', () => {
  const { bench, client, talk, ask } = setUp();
  bench.serve = echo;
  const id = ask(METHOD.LeaseKeepAlive);
  client.stall(id, true);
  for (let count = 0; count < 500; count++) client.send(id, new Uint8Array(10 * KIB), false);
  const early = talk().length;
  expect(bench.connections.http.queuedBytes).toBeLessThan(2 * MIB);
  client.stall(id, false);
  expect(early + talk().length).toBe(501);
});

test('a large response takes many turns, waits for the port, and lets a small one pass', () => {
  const { bench, events, socket, client, talk, ask } = setUp({}, 64 * MIB);
  const [large, small] = [ask(METHOD.Range), ask(METHOD.Range)];
  talk();
  const reply = ({ call }: CallEvent, bytes: Uint8Array): void => {
    call.sendParts([bytes]);
    call.end(OK);
  };
  reply(events[0]!, new Uint8Array(3 * MIB));
  reply(events[1]!, SMALL);
  bench.turn();
  const first = concatBytes(socket.received.splice(0));
  expect(first.length).toBeLessThan(1.1 * MIB);
  expect(client.receive(first)).toMatchObject([{ id: small }, { id: small }]);
  socket.unsentBytes = MIB;
  expect([bench.settle(), socket.received]).toEqual([1, []]);
  socket.unsentBytes = 0;
  bench.connections.flow.drained(socket.id, bench.now);
  expect(talk()).toMatchObject([{ id: large, bytes: { length: 3 * MIB } }, { code: GRPC.OK }]);
});

test('input waits while unanswered calls have much work, but locks do not count', () => {
  const { events, talk, ask } = setUp({ openWorkMax: 10 * KIB });
  for (let count = 0; count < 100; count++) ask(METHOD.Lock);
  for (let count = 0; count < 100; count++) ask(METHOD.Put);
  talk();
  expect(events.length).toBe(110);
  for (let next = 100; next < 200; next++) {
    events[next]!.call.end(OK);
    expect(kinds(talk())).toEqual(['end']);
  }
});

test('a client may open many watches, make other calls beside them, and close them at once', () => {
  const { bench, client, talk, ask } = setUp();
  bench.serve = echo;
  const ids = Array.from({ length: RESETS_MAX + 1 }, () => ask(METHOD.Watch));
  expect(talk().length).toBe(ids.length);
  ask(METHOD.Put);
  expect(kinds(talk())).toEqual(['message', 'end']);
  for (const id of ids) client.cancel(id);
  expect([talk(), client.goAway]).toEqual([[], null]);
});

test('the many streams of a slow connection share a limit, and all go on when it reads', () => {
  const { bench, socket, talk, ask } = setUp();
  const batch = new Uint8Array(60 * KIB);
  bench.serve = ({ call }) => {
    if (!call.isWritable) return;
    call.sendParts([batch]);
    call.end(OK);
  };
  socket.unsentBytes = MIB;
  for (let count = 0; count < 200; count++) ask(METHOD.Watch);
  const early = talk();
  expect(bench.connections.http.queuedBytes).toBeLessThan(CONGESTED_BYTES + MIB);
  socket.unsentBytes = 0;
  bench.connections.flow.drained(socket.id, bench.now);
  expect(early.length + talk().length).toBe(2 * 200);
});

test('a reset or a lost connection cancels a call once, and later sends do nothing', () => {
  const { bench, events, socket, client, talk, ask } = setUp();
  const id = ask(METHOD.Put);
  ask(METHOD.Put);
  talk();
  client.cancel(id);
  talk();
  events[0]!.call.send(SMALL);
  events[0]!.call.end(OK);
  bench.settle();
  expect(socket.received).toEqual([]);
  bench.connections.closed(socket.id);
  bench.settle();
  expect(kinds(events)).toEqual(['message', 'message', 'cancel', 'cancel']);
  expect(bench.connections.intake.openWork).toBe(0);
});

test('pings and resets are limited for each period', () => {
  const { bench, socket, client, talk } = setUp();
  const reset = (count: number): void => {
    for (let done = 0; done < count; done++) client.cancel(client.start(METHOD.Put));
  };
  for (let period = 0; period < 2; period++) {
    bench.now = millis(bench.now + PERIOD_MS);
    reset(RESETS_MAX);
    talk(times(IDLE_FRAMES_MAX, PING));
  }
  expect(client.goAway).toBeNull();
  reset(1);
  talk();
  expect([client.goAway?.reason, socket.isClosed]).toEqual(['too_many_resets', true]);
});

test('a client may ping after each response', () => {
  const { bench, client, talk, ask } = setUp();
  bench.serve = echo;
  for (let round = 0; round < 3; round++) {
    ask(METHOD.Put);
    talk();
    talk(times(IDLE_FRAMES_MAX, PING));
  }
  expect(client.goAway).toBeNull();
});

const LONG = encodeHeaders([['long', 'x'.repeat(3000)]]);
const KEPT = Uint8Array.of(0x40, ...LONG.subarray(1));
const { ENHANCE_YOUR_CALM, PROTOCOL, FRAME_SIZE, FLOW_CONTROL, COMPRESSION } = FAULT;
const headers = (block: Uint8Array | string, flags: number = FLAG.END_HEADERS) =>
  frame(FRAME.HEADERS, flags, 3, block);

test.each([
  ['too many pings', [times(IDLE_FRAMES_MAX + 1, PING)], ENHANCE_YOUR_CALM],
  [
    'too many settings',
    [times(IDLE_FRAMES_MAX + 1, frame(FRAME.SETTINGS, 0, 0))],
    ENHANCE_YOUR_CALM,
  ],
  ['endless empty data', [times(IDLE_FRAMES_MAX + 1, frame(FRAME.DATA, 0, 1))], ENHANCE_YOUR_CALM],
  [
    'endless headers',
    [headers('', 0), times(6, frame(FRAME.CONTINUATION, 0, 3, LONG))],
    ENHANCE_YOUR_CALM,
  ],
  [
    'endless empty headers',
    [headers('', 0), times(IDLE_FRAMES_MAX, frame(FRAME.CONTINUATION, 0, 3))],
    ENHANCE_YOUR_CALM,
  ],
  ['headers that expand', [headers(concatBytes([KEPT, fromHex('bebebebebe')]))], COMPRESSION],
  ['an unknown index', [headers('be')], COMPRESSION],
  ['a frame inside headers', [headers('', 0), PING], PROTOCOL],
  ['a long frame', [frame(FRAME.DATA, 0, 1, new Uint8Array(16 * KIB + 1))], FRAME_SIZE],
  ['a short ping', [frame(FRAME.PING, 0, 0, '00')], FRAME_SIZE],
  ['too much padding', [frame(FRAME.DATA, FLAG.PADDED, 1, '0200')], PROTOCOL],
  ['an even stream', [frame(FRAME.HEADERS, FLAG.END_HEADERS, 4)], PROTOCOL],
  ['data before headers', [frame(FRAME.DATA, 0, 9, '00')], PROTOCOL],
  ['a push', [frame(FRAME.PUSH_PROMISE, FLAG.END_HEADERS, 1, '00000002')], PROTOCOL],
  ['a window that overflows', [frame(FRAME.WINDOW_UPDATE, 0, 0, '00000001')], FLOW_CONTROL],
  ['a setting out of range', [frame(FRAME.SETTINGS, 0, 0, '000480000000')], FLOW_CONTROL],
])('%s: only that connection closes, and its calls are not called refused', (_, frames, fault) => {
  const { bench, events, socket, client, talk, ask } = setUp();
  const other = dial(bench);
  ask(METHOD.Watch);
  talk();
  expect(talk(concatBytes(frames))).toEqual([]);
  expect([client.goAway?.fault, socket.isClosed, bench.causes]).toEqual([
    fault,
    true,
    ['protocol-error'],
  ]);
  expect(kinds(events)).toEqual(['begin', 'message', 'cancel']);
  bench.serve = echo;
  other.ask(METHOD.Put);
  expect(kinds(other.talk())).toEqual(['message', 'end']);
});

test('at twice the total of unsent bytes, the connection with the most queued is closed', () => {
  const { bench, events, ...first } = setUp({ unsentTotalBytesMax: 2 * MIB });
  const second = dial(bench);
  for (const [side, size] of [
    [first, 3],
    [second, 2],
  ] as const) {
    side.ask(METHOD.Range);
    side.talk();
    events.at(-1)!.call.send(new Uint8Array(size * MIB));
    bench.settle();
  }
  expect([first.socket.isClosed, second.socket.isClosed, bench.causes]).toEqual([
    true,
    false,
    ['unsent-ceiling'],
  ]);
});

test('above the total of partial requests, they are refused and the connection stays', () => {
  const { bench, socket, client, talk } = setUp({ partialTotalBytesMax: 100 * KIB });
  const id = client.start(METHOD.Put);
  const more = frame(FRAME.DATA, 0, id, new Uint8Array(16 * KIB));
  const heard = talk(concatBytes([frame(FRAME.DATA, 0, id, '0000100000'), times(10, more)]));
  expect(heard).toEqual([{ kind: 'end', id, ...ETCD_ERROR.TOO_MANY_REQUESTS }]);
  expect([socket.isClosed, bench.connections.partialBytes]).toEqual([false, 0]);
});

test('calls that never send their request count as partial ones', () => {
  const { client, talk } = setUp({ partialTotalBytesMax: 100 * KIB });
  for (let count = 0; count < 10; count++)
    client.start(METHOD.Put, { token: 't'.repeat(10 * KIB) });
  expect(talk()).toMatchObject(Array(10).fill(ETCD_ERROR.TOO_MANY_REQUESTS));
});

test('a stopping node answers open calls, and later ones do not run', () => {
  const { bench, events, socket, talk, ask } = setUp();
  const open = ask(METHOD.Put);
  talk();
  bench.connections.closeIdle(bench.now);
  const late = ask(METHOD.Put);
  expect(talk()).toMatchObject([{ id: late, text: REFUSED }]);
  bench.connections.closeAll();
  expect([talk(), events.length, socket.isClosed]).toEqual([[], 1, false]);
  const call: Call = events[0]!.call;
  call.end(OK);
  expect([talk(), socket.isClosed]).toMatchObject([[{ id: open, code: GRPC.OK }], true]);
});

test('CLIENT LIST knows the protocol, the last method and the open calls', () => {
  const { bench, talk, ask } = setUp();
  ask(METHOD.Lock);
  ask(METHOD.Put);
  talk();
  expect(bench.connections.out.call.activity.clients.list()).toMatchObject([
    { etcd: { protocol: 'grpc', method: 'Put' }, requests: 2, openRequests: 2 },
  ]);
});
