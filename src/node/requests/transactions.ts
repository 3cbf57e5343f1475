/** What a node must know about a transaction before the store runs it. */

import type { GroupId } from '../../base/units.ts';
import { newCommandView, readCommand } from '../../core/command.ts';
import type { Ring } from '../../core/router/ring.ts';
import { hasTarget, isWriting, TX, TxReader, usesKey } from '../../core/transaction.ts';
import { OPERATION } from '../../core/types.ts';
import type { RoutedRequest } from './batch.ts';

const REMOVING: ReadonlySet<number> = new Set([TX.DELETE, TX.EXPIRE, TX.FLUSH]);

function readerOf({ source, at, bytes }: RoutedRequest): TxReader {
  const view = newCommandView();
  const reader = new TxReader();
  readCommand(source, at, at + bytes, view);
  reader.begin(source, view.valueAt, view.valueAt + view.valueBytes);
  return reader;
}

/** The group of the transaction's keys. Null: they belong to several. */
export function ownerOfTransaction(ring: Ring, request: RoutedRequest): GroupId | null {
  const command = readerOf(request);
  const ownerOf = (at: number, count: number) => ring.ownerOf(request.source, at, at + count);
  let first: GroupId | null = null;
  let owner: GroupId | null = null;
  while (command.next()) {
    const group = ownerOf(command.keyAt, command.keyBytes);
    first ??= group;
    if (!usesKey(command.operation)) continue;
    owner ??= group;
    const isMoved = hasTarget(command.operation);
    if (group !== owner || (isMoved && ownerOf(command.valueAt, command.valueBytes) !== owner)) {
      return null;
    }
  }
  return owner ?? first;
}

/**
 * The operation by which limits on space judge the request. A transaction that only removes keys
 * counts as a DELETE, so that a lock can be released on a full disk.
 */
export function spaceOperation(request: RoutedRequest): number {
  if (request.operation !== OPERATION.TRANSACTION) return request.operation;
  for (const command = readerOf(request); command.next(); ) {
    if (isWriting(command.operation) && !REMOVING.has(command.operation)) return request.operation;
  }
  return OPERATION.DELETE;
}
