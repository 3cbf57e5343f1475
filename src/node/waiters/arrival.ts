/** Takes a blocking command out of the turn's requests, and puts it into the queues of its keys. */

import { newCommandView, readCommand } from '../../core/command.ts';
import { TYPE } from '../../core/commands/collection.ts';
import { RESP_FLAG } from '../../core/protocol/resp/state.ts';
import type { Wait } from '../../core/protocol/resp/waits.ts';
import type { Connection } from '../clients/connection.ts';
import type { RoutedRequest } from '../requests/batch.ts';
import { refuseOne } from '../requests/replies.ts';
import type { ArrivalView, WaitersView } from './view.ts';
import { bytesOf, Waiter } from './waiter.ts';

/** A waiter's keys are handled in one slice. */
const KEYS_MAX = 10_000;

/** `flags` are those of a row. The wait belongs to the only one with BLOCKS. */
export function takeWait({ protocol: { resp } }: Connection, flags: number): Wait | null {
  if (resp === null || (flags & RESP_FLAG.BLOCKS) === 0) return null;
  const { wait } = resp;
  resp.wait = null;
  return wait;
}

export function addWaiter(
  node: ArrivalView,
  connection: Connection,
  wait: Wait,
  { requester, slot, source, at, bytes }: RoutedRequest,
): void {
  const { waiters } = node;
  const total = waiters.bytes + waiters.returns.bytes + bytesOf(wait, bytes);
  const isTooLarge = wait.to - wait.from > KEYS_MAX;
  if (isTooLarge || total > node.config.waitingBytesMax) {
    refuseOne(node, requester, slot, isTooLarge ? 'TRANSACTION_TOO_LARGE' : 'OVERLOADED');
    return;
  }
  const view = newCommandView();
  readCommand(source, at, at + bytes, view);
  const payload = source.slice(view.valueAt, view.valueAt + view.valueBytes);
  const waiter = new Waiter({ connection, slot, wait, payload }, waiters.due);
  connection.protocol.resp!.waiting = waiter;
  if (!connection.isWorker && wait.type !== TYPE.STREAM)
    node.connections.workers.add(connection, wait.command.name === 'brpop');
  node.usesWaiters = true;
  waiters.all.add(waiter);
  waiters.arrived.add(waiter);
  waiters.bytes += waiter.bytes;
}

/** The earlier requests of its connection are answered. */
export const mayStart = ({ connection, slot }: Waiter): boolean => connection.slots.head >= slot;

export function start(node: WaitersView, waiter: Waiter): void {
  const { waiters, now, ring } = node;
  const { args, from, to, type, timeoutMs } = waiter.wait;
  const keys = Array.from({ length: to - from }, (_, n) => args.view(from + n));
  const routes = keys.map((key) => node.routes[ring!.ownerOf(key, 0, key.length)]!);
  waiters.arrived.delete(waiter);
  node.connections.intake.release(waiter.connection);
  waiter.queues = keys.map((key, n) => waiters.queues.join(waiter, routes[n]!, key));
  waiter.spansGroups = routes.some((route) => route !== routes[0]);
  waiter.startedAt = now;
  if (timeoutMs > 0) waiters.setTimeout(waiter, now + timeoutMs);
  if (type === TYPE.STREAM) waiter.wanted = waiter.queues[0]!;
  else for (const queue of waiter.queues) waiters.queues.mark(queue);
  waiter.review();
}
