/**
 * Reads that the leader refused since the answers before them filled its message are asked again, so that
 * a node that does not lead answers whatever the leader would.
 *
 * 1. A connection's requests of one group are executed in their order. With such a read go all reads behind
 *    it, and what the leader answers to those is not looked at. Where a write of the connection is behind it, or
 *    a later message was answered before, the refusal stands: the read would see too much.
 * 2. Only after a value that did find room: each time somebody gets his answer, so it comes to an end.
 * 3. Whoever has not taken what a leader would answer in one turn is refused, as there.
 */

import { newCommandView, readCommand } from '../core/command.ts';
import { isRead } from '../core/types.ts';
import type { Routed, Rows } from './batch.ts';
import type { Outstanding } from './forwarding.ts';
import type { Group } from './group.ts';
import type { Requester } from './owners.ts';
import { park } from './park.ts';
import type { NodeState } from './state.ts';

/** The slot of a row whose answer nobody waits for any more. */
export const ASKED_AGAIN = -1;

interface Asked {
  readonly rows: Rows;
  readonly row: number;
  readonly request: Routed;
}

/** `refused`: the rows of `batch`, just answered, that were refused for want of room. */
export function askAgain(
  node: NodeState,
  group: Group,
  batch: Outstanding,
  refused: ReadonlySet<number>,
): void {
  if (refused.size === 0) return;
  const { outstanding, nextSequence } = group.stream!;
  const later = outstanding.filter(({ sequence }) => sequence > batch.sequence);
  if (later.length < nextSequence - 1 - batch.sequence) return;
  const reads: Asked[] = [];
  /** By connection: the first of `reads` that is asked again. */
  const first = new Map<Requester, number>();
  for (const asked of requestsOf([batch, ...later])) {
    const { requester, operation } = asked.request;
    if (!isRead(operation)) {
      first.delete(requester);
      continue;
    }
    const isRefused = asked.rows === batch.requests.rows && refused.has(asked.row);
    if (isRefused && !first.has(requester) && isReading(node, requester))
      first.set(requester, reads.length);
    if (first.has(requester)) reads.push(asked);
  }
  for (const [at, { rows, row, request }] of reads.entries()) {
    if (at < (first.get(request.requester) ?? reads.length)) continue;
    rows.slot[row] = ASKED_AGAIN;
    park(node, group, request);
  }
}

function isReading({ connections, config }: NodeState, requester: Requester): boolean {
  const connection = connections.find(requester.id);
  return connection !== null && connection.unsent < config.turnValueBytesMax;
}

/** In the order in which they are executed. */
function* requestsOf(batches: readonly Outstanding[]): Generator<Asked> {
  const command = newCommandView();
  for (const { requests } of batches) {
    const { rows, batch } = requests;
    const source = batch.bytes;
    let at = 0;
    for (let row = 0; row < rows.count && readCommand(source, at, source.length, command); row++) {
      const { size: bytes, operation } = command;
      const requester = rows.requester[row]!;
      const slot = rows.slot[row]!;
      if (slot !== ASKED_AGAIN) {
        yield { rows, row, request: { requester, slot, operation, source, at, bytes } };
      }
      at += bytes;
    }
  }
}
