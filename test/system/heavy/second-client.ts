/**
 * A client that alternates GET and SET, and records its longest wait. It has its own thread, so that
 * the heavy client's work does not count as waiting.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import type { Address } from '../../../src/client/address.ts';
import { RespConnection } from '../../../src/client/resp-connection.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { demand } from '../harness/verdict.ts';
import { SILENCE_MS_MAX } from './exchange.ts';

const WARM_UP_REQUESTS = 50;
/** Enough for the thread to start and warm up. */
const START_MS = 1_000;

interface Report {
  readonly longestMs: number;
  readonly error: string | null;
}

/** The longest wait in milliseconds while `action` runs, which starts at `at` by the wall clock. */
export async function longestWaitBeside(address: Address, action: () => Promise<void>, at = 0) {
  await sleep(Math.max(0, at - START_MS - Date.now()));
  const worker = new Worker(new URL(import.meta.url), { workerData: address });
  try {
    await once(worker, 'message');
    const reported = once(worker, 'message') as Promise<[Report]>;
    await sleep(Math.max(0, at - Date.now()));
    await action();
    worker.postMessage('stop');
    const [{ longestMs, error }] = await reported;
    demand(error === null, `the second client got ${error}`);
    return longestMs;
  } finally {
    await worker.terminate();
  }
}

async function alternate(address: Address): Promise<Report> {
  const connection = new RespConnection(address, { timeoutMs: SILENCE_MS_MAX });
  let isOver = false;
  parentPort!.once('message', () => {
    isOver = true;
  });
  let longestMs = 0;
  let error: string | null = null;
  for (let n = 0; !isOver; n++) {
    if (n === WARM_UP_REQUESTS) parentPort!.postMessage('ready');
    const since = performance.now();
    const words = n % 2 === 0 ? ['GET', 'second:client'] : ['SET', 'second:client', `${n}`];
    const reply = await connection.call(...words).catch(() => null);
    if (n >= WARM_UP_REQUESTS) longestMs = Math.max(longestMs, performance.now() - since);
    if (reply === null) return { longestMs, error: connection.lostBecause };
    if (reply.kind === '-') error ??= textOf(reply);
  }
  return { longestMs, error };
}

if (!isMainThread) parentPort!.postMessage(await alternate(workerData as Address));
