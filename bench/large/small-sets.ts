/**
 * Times small SETs in a thread of its own, so that the clients of a load do not delay it.
 *
 * It sends at a fixed rate, without waiting for replies. A client that waits would count a stall of
 * seconds as one slow request among thousands, and its p99 would hide the stall.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import type { Address } from '../../src/client/address.ts';

const SEND_EVERY_MS = 5;
const SET = `*3\r\n$3\r\nSET\r\n$5\r\nsmall\r\n$100\r\n${'v'.repeat(100)}\r\n`;

export interface SmallSets {
  /** The latency of each SET, in ascending order. */
  readonly millis: readonly number[];
  /** The replies other than OK. */
  readonly errors: readonly string[];
}

/** Runs `load` beside the SETs. */
export async function smallSetsBeside(address: Address, load: () => Promise<unknown>) {
  await using cleanup = new AsyncDisposableStack();
  const worker = new Worker(new URL(import.meta.url), { workerData: address });
  cleanup.defer(async () => void (await worker.terminate()));
  await once(worker, 'message');
  const loading = load().then(() => worker.postMessage('stop'));
  const [[sets]] = await Promise.all([once(worker, 'message'), loading]);
  return sets as SmallSets;
}

async function timeSets(address: Address): Promise<SmallSets> {
  const socket = connect({ ...address, noDelay: true });
  await once(socket, 'connect');
  const [sentAt, millis, errors]: [number[], number[], string[]] = [[], [], []];
  const send = (): void => {
    sentAt.push(performance.now());
    socket.write(SET);
  };
  const timer = setInterval(send, SEND_EVERY_MS);
  let isStopping = false;
  parentPort!.once('message', () => {
    clearInterval(timer);
    isStopping = true;
    // The reply to this one ends the loop below.
    send();
  });
  parentPort!.postMessage('ready');
  for await (const line of createInterface({ input: socket, crlfDelay: Infinity })) {
    millis.push(performance.now() - sentAt[millis.length]!);
    if (line !== '+OK') errors.push(line);
    if (isStopping && millis.length === sentAt.length)
      return { millis: millis.sort((left, right) => left - right), errors };
  }
  throw new Error('the server has closed the connection of the small SETs');
}

if (!isMainThread) parentPort!.postMessage(await timeSets(workerData));
