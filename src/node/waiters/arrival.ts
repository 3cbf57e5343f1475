/** Takes a blocking command out of the turn's requests, and puts it into the queues of its keys. */

import { equalRanges } from '../../base/copy.ts';
import { newCommandView, readCommand } from '../../core/command.ts';
import { TYPE } from '../../core/commands/collection.ts';
import type { Wait } from '../../core/protocol/resp/waits.ts';
import type { Connection } from '../clients/connection.ts';
import { SEVERAL } from '../clients/slots.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import { refuseOne } from '../requests/replies.ts';
import type { Queue } from './queues.ts';
import type { ArrivalView, WaitersView } from './view.ts';
import { bytesOf, Waiter } from './waiter.ts';

/** A waiter's keys are handled in one slice. */
const KEYS_MAX = 10_000;
/** A connection keeps its last wait for the next one, unless the command is longer than this. */
const KEPT_BYTES_MAX = 512;

/** Takes the request over. It returns null, because routing has nothing left to send. */
export function addWaiter(
  node: ArrivalView,
  connection: Connection,
  wait: Wait,
  { requester, slot, source, at, bytes }: RoutedRequest,
): null {
  const { waiters } = node;
  const resp = connection.protocol.resp!;
  resp.wait = null;
  connection.slots.group[connection.slots.at(slot)] = SEVERAL;
  const total = waiters.bytes + waiters.returns.bytes + bytesOf(wait, bytes);
  const isTooLarge = wait.to - wait.from > KEYS_MAX;
  if (isTooLarge || total > node.config.waitingBytesMax) {
    refuseOne(node, requester, slot, isTooLarge ? 'TRANSACTION_TOO_LARGE' : 'OVERLOADED');
    return null;
  }
  const view = newCommandView();
  readCommand(source, at, at + bytes, view);
  const { valueAt, valueBytes } = view;
  // The same words make another payload after SELECT or HELLO.
  const kept = resp.lastWait?.payload;
  const isSame = kept?.length === valueBytes && equalRanges(kept, 0, source, valueAt, valueBytes);
  const payload = isSame ? kept : source.slice(valueAt, valueAt + valueBytes);
  const waiter = new Waiter({ connection, slot, wait, payload }, waiters.due);
  waiter.mayAssume = connection.isWorker;
  resp.waiting = waiter;
  if (!isSame) resp.lastWait = bytes <= KEPT_BYTES_MAX ? { wait, payload } : null;
  if (!connection.isWorker && wait.type !== TYPE.STREAM)
    node.connections.workers.add(connection, wait.command.name === 'brpop');
  node.usesWaiters = true;
  waiters.all.add(waiter);
  waiters.arrived.add(waiter);
  waiters.bytes += waiter.bytes;
  return null;
}

/** A blocking command starts once the earlier requests of its connection are answered. */
export const mayStart = ({ connection, slot }: Waiter): boolean => connection.slots.head >= slot;

export function start(node: WaitersView, waiter: Waiter): void {
  const { waiters, now, ring } = node;
  const { args, from, to, type, timeoutMs } = waiter.wait;
  const queues: Queue[] = [];
  for (let word = from; word < to; word++) {
    const key = args.span(word);
    const route = node.routes[ring!.ownerOf(key.source, key.at, key.at + key.bytes)]!;
    queues.push(waiters.queues.join(waiter, route, key));
    waiter.spansGroups ||= route !== queues[0]!.route;
  }
  waiters.arrived.delete(waiter);
  node.connections.intake.release(waiter.connection);
  waiter.queues = queues;
  waiter.startedAt = now;
  if (timeoutMs > 0) waiter.timeoutAt = now + timeoutMs;
  if (type === TYPE.STREAM) waiter.wanted = waiter.queues[0]!;
  else for (const queue of waiter.queues) waiters.queues.mark(queue);
  waiter.review();
}
