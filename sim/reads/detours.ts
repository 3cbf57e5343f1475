/**
 * What a client sends between its reads that must end its loan, or change the terms.
 *
 * A detour is a list of steps, and the client pauses after each. A node offers a connection to the
 * reader when it has sent a reply. So a step that gets no reply of its own follows a PING.
 */
import { concatBytes, putU32BE } from '../../src/base/bytes.ts';
import { latin1Bytes } from '../../src/core/commands/arguments.ts';
import { newRequestView, writeHello, writeRequest } from '../../src/core/protocol/client.ts';
import { FrameWriter } from '../../src/core/protocol/frame-writer.ts';
import { encodeCommands } from '../../src/core/protocol/resp/client.ts';
import {
  FEATURE,
  FRAME_HEADER_BYTES,
  REQUEST,
  ROLE,
  WIRE_VERSION,
} from '../../src/core/protocol/wire.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../src/core/types.ts';
import type { Stream } from '../world/streams.ts';

/** The step in which the client closes its connection. */
export const HANG_UP = new Uint8Array(0);

type Steps = (stream: Stream) => Uint8Array[];

export interface Dialect {
  /** The first steps on a new connection. */
  readonly greeting: Steps;
  readonly read: (stream: Stream) => Uint8Array;
  readonly detours: readonly Steps[];
}

export const pipeline = (...lines: string[]): Uint8Array =>
  encodeCommands(lines.map((line) => line.split(' ')));

const READS = [
  ...['GET brief', 'GET plain', 'MGET m0 m29', 'EXISTS plain', 'HGETALL hash'],
  // Only the core runs these.
  ...['PTTL brief', 'HLEN hash'],
];

export const drawRead = (stream: Stream): string => stream.pick(READS);

/** Enters a mode, reads in it, and leaves it. */
const mode =
  (enter: string, leave: string): Steps =>
  (stream) => [pipeline('PING', enter), pipeline(drawRead(stream)), pipeline(leave)];

const MANY_KEYS = Array.from({ length: 30 }, (_, n) => `m${n}`);

export const REDIS: Dialect = {
  greeting: () => [pipeline('GET plain')],
  read: (stream) => pipeline(drawRead(stream)),
  detours: [
    mode('MULTI', 'EXEC'),
    mode('WATCH missing', 'UNWATCH'),
    mode('SUBSCRIBE news', 'UNSUBSCRIBE'),
    mode('CLIENT TRACKING ON', 'CLIENT TRACKING OFF'),
    mode('CLIENT NO-TOUCH ON', 'CLIENT NO-TOUCH OFF'),
    mode('CLIENT REPLY OFF', 'CLIENT REPLY ON'),
    mode('HELLO 3', 'HELLO 2'),
    mode('AUTH narrow secret', 'RESET'),
    // The database is empty again afterwards, so its table must no longer be published.
    () => [pipeline('SELECT 1'), pipeline('SET plain v'), pipeline('FLUSHDB', 'SELECT 0')],
    (stream) => [pipeline(`SET brief v PX ${stream.pick([20, 200, 700])}`)],
    (stream) => [pipeline('PING', stream.pick(['SET plain v', 'HSET hash f v', 'DEL plain hash']))],
    (stream) => [pipeline(drawRead(stream), drawRead(stream), drawRead(stream))],
    (stream) => [pipeline(drawRead(stream), 'SET plain v', drawRead(stream))],
    // With a small budget, this entry and this pipeline take several turns.
    (stream) => [pipeline(`MSET ${MANY_KEYS.join(` ${stream.below(10)} `)} v`)],
    () => [pipeline(...new Array<string>(40).fill('PING'))],
    (stream) => {
      const read = pipeline(drawRead(stream));
      const cut = stream.between(1, read.length - 1);
      return [concatBytes([pipeline('PING'), read.subarray(0, cut)]), read.subarray(cut)];
    },
    // The node refuses this value by its length, and would skip all that follows.
    () => [latin1Bytes(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${VALUE_BYTES_MAX + 1}\r\n`), HANG_UP],
  ],
};

function frames(write: (writer: FrameWriter) => void): Uint8Array {
  const writer = new FrameWriter(7);
  write(writer);
  return writer.take().slice();
}

const nativeGet = (key: Uint8Array): Uint8Array =>
  frames((writer) => writeRequest(writer, { ...newRequestView(), command: REQUEST.GET, key }));

const PLAIN = latin1Bytes('plain');

export const NATIVE: Dialect = {
  greeting: (stream) => {
    const features = stream.pick([0, FEATURE.TYPED, FEATURE.TYPED | FEATURE.REDIRECT]);
    const versions = { versionMin: WIRE_VERSION, versionMax: WIRE_VERSION };
    const hello = { role: ROLE.CLIENT, ...versions, features, name: PLAIN };
    return [frames((writer) => writeHello(writer, 1, hello)), nativeGet(PLAIN)];
  },
  read: () => nativeGet(PLAIN),
  detours: [
    () => [],
    // The node refuses the key by its length, and skips the rest of the frame when it comes.
    () => {
      const frame = nativeGet(PLAIN);
      putU32BE(frame, FRAME_HEADER_BYTES, KEY_BYTES_MAX + 1);
      return [frame.subarray(0, -PLAIN.length), frame.subarray(-PLAIN.length)];
    },
  ],
};
