/** Numbered values that cost nothing to make or to check, and the pipeline that sends them. */
import { randomBytes } from 'node:crypto';
import {
  encodeCommands,
  type RespReply,
  textOf,
  type Word,
} from '../../src/core/protocol/resp/client.ts';
import { addressOf, connect, type Server } from '../driver/contestant.ts';
import { MIB } from './figures.ts';

/** Values repeat after so many. A value is a window into random text. */
const DIFFERENT_VALUES = 32 * MIB;
export const VALUE_BYTES_MAX = 4096;
/** Windows that overlap would let backups compress them. An odd stride reaches every offset. */
const STRIDE = VALUE_BYTES_MAX + 1;
const BATCHES_IN_FLIGHT = 3;

const POOL = Buffer.from(
  randomBytes(0.75 * (DIFFERENT_VALUES + VALUE_BYTES_MAX)).toString('base64'),
  'latin1',
);

export function numberedValue(number: number, bytes: number): Buffer {
  const at = (number * STRIDE) % DIFFERENT_VALUES;
  return POOL.subarray(at, at + bytes);
}

export function demandValue(reply: RespReply | undefined, number: number, bytes: number): void {
  if (reply?.value && numberedValue(number, bytes).equals(reply.value)) return;
  throw new Error(`value ${number} is wrong: ${reply && textOf(reply)?.slice(0, 200)}`);
}

export interface Requests {
  readonly count: number;
  /** The number of commands that are sent at once. */
  readonly batch: number;
  wordsOf(number: number): readonly Word[];
  /** Throws if the reply is wrong. An error is always wrong. */
  check?(reply: RespReply, number: number): void;
}

/** Sends the requests in their order, on one connection. */
export async function send(server: Server, requests: Requests): Promise<void> {
  const { count, batch, wordsOf, check } = requests;
  const connection = connect(addressOf(server));
  const sizeAt = (first: number): number => Math.min(batch, count - first);
  try {
    for (let [sent, answered] = [0, 0]; answered < count;) {
      for (; sent < Math.min(count, answered + BATCHES_IN_FLIGHT * batch); sent += batch) {
        const commands = Array.from({ length: sizeAt(sent) }, (_, at) => wordsOf(sent + at));
        connection.write(encodeCommands(commands));
      }
      for (const reply of await connection.read(sizeAt(answered))) {
        if (reply.kind === '-') throw new Error(`request ${answered} failed: ${textOf(reply)}`);
        check?.(reply, answered);
        answered++;
      }
      if (connection.lostBecause !== null) throw new Error(connection.lostBecause);
    }
  } finally {
    connection.close();
  }
}

export const STRING_BYTES = 4096;
export const LIST_JOB_BYTES = 1024;

export const stringKey = (number: number): string => `string:${number}`;

export const writeStrings = (server: Server, count: number): Promise<void> =>
  send(server, {
    count,
    batch: 256,
    wordsOf: (number) => ['SET', stringKey(number), numberedValue(number, STRING_BYTES)],
  });

/** Commands of the list carry this many jobs, so that its full size takes minutes. */
export const JOBS_PER_COMMAND = 32;

export const fillList = (server: Server, commands: number): Promise<void> =>
  send(server, {
    count: commands,
    batch: 32,
    wordsOf: (command) => [
      'RPUSH',
      'jobs',
      ...Array.from({ length: JOBS_PER_COMMAND }, (_, at) =>
        numberedValue(command * JOBS_PER_COMMAND + at, LIST_JOB_BYTES),
      ),
    ],
  });
