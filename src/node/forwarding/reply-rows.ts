/** Hands the rows of a leader's reply to their requesters. */

import { type ErrorCode, isErrorCode } from '../../base/errors.ts';
import { decodeUtf8 } from '../../base/text.ts';
import { type ReplyRow, ROW_KIND } from '../../core/forward/codec.ts';
import { STATUS } from '../../core/types.ts';
import type { ReadRows } from '../group-state/batch.ts';
import { refuseOne } from '../requests/replies.ts';
import { noteRefusedForward } from '../storage/disk-space.ts';
import { RETRIED } from './retry-reads.ts';
import type { ForwardingView } from './view.ts';

export const newReplyRow = (): ReplyRow => ({ kind: 0, status: 0, revision: 0, at: 0, bytes: 0 });

export function deliverRow(
  node: ForwardingView,
  { rows }: ReadRows,
  n: number,
  { row, bytes }: { readonly row: ReplyRow; readonly bytes: Uint8Array },
): void {
  const requester = rows.requester[n]!;
  const slot = rows.slot[n]!;
  if (slot === RETRIED) return;
  switch (row.kind) {
    case ROW_KIND.RESULT: {
      const lane = node.forwarded;
      lane.push(row.status, row.revision, bytes, row.at, row.bytes);
      requester.complete(slot, lane, lane.count - 1);
      const hasRunAway =
        row.status === STATUS.SCRIPT_WORK_LIMIT || row.status === STATUS.SCRIPT_MEMORY_LIMIT;
      if (hasRunAway) node.scriptCosts.beWary(node.now);
      break;
    }
    case ROW_KIND.REFUSED: {
      const code = codeOf(row, bytes);
      if (code === 'DISK_FULL') noteRefusedForward(node);
      refuseOne(node, requester, slot, code);
      break;
    }
    default:
      requester.endUnknown(slot);
  }
}

export function codeOf({ at, bytes: length }: ReplyRow, bytes: Uint8Array): ErrorCode {
  const text = decodeUtf8(bytes, at, at + length);
  return isErrorCode(text) ? text : 'UNAVAILABLE';
}
