/** What a leader keeps of the requests that one other node has passed on to it: see served.ts. */
import { assert } from '../base/assert.ts';
import { type LogIndex, type Millis, ZERO_INDEX } from '../base/units.ts';
import type { ForwardRequest } from '../core/forward/codec.ts';
import type { Member } from '../core/types.ts';
import type { Group } from './group.ts';

export interface ServedRow {
  kind: number;
  status: number;
  revision: number;
  value: Uint8Array;
  isDone: boolean;
}

export interface ServedBatch {
  readonly stream: ServedStream;
  readonly nonce: number;
  readonly sequence: number;
  /** None once there is a reply. */
  readonly rows: ServedRow[];
  open: number;
  /** By row, 1: it changes nothing, whatever comes of it. */
  readonly isRead: Uint8Array;
  /** Of a frame, beyond ROOMY_BYTES for each row. */
  spareBytes: number;
  /** What its values have taken of that. */
  valueBytes: number;
  /** The encoded reply, once every row is done. */
  reply: Uint8Array | null;
}

/** The newest stream of one boot, for one group, in one term. */
export interface ServedStream {
  readonly from: Member;
  readonly group: Group;
  readonly term: number;
  nonce: number;
  lastSequence: number;
  /** Of all its streams: a newer one begins while writes of the one before are under way. */
  lastEntry: LogIndex;
  /** The newest with a write. */
  lastWrite: LogIndex;
  lastHeard: Millis;
  /** Of all requests that were executed for it. */
  requestBytes: number;
  /** Of the values in its batches; counted anew with each request. */
  valueBytes: number;
  readonly batches: Map<number, ServedBatch>;
}

export type StreamName = Pick<ForwardRequest, 'nonce' | 'term'>;

export function newServedStream(
  from: Member,
  group: Group,
  { nonce, term }: StreamName,
): ServedStream {
  return {
    from,
    group,
    term,
    nonce,
    lastSequence: 0,
    lastEntry: ZERO_INDEX,
    lastWrite: ZERO_INDEX,
    lastHeard: 0 as Millis,
    requestBytes: 0,
    valueBytes: 0,
    batches: new Map(),
  };
}

/** What is kept for a stream is what is counted: with too much of it, its next values are refused. */
export function checkStream({ batches, valueBytes }: ServedStream): void {
  if (batches.size === 0) return;
  let kept = 0;
  for (const batch of batches.values()) kept += batch.valueBytes;
  assert(kept === valueBytes, 'queue-bound', 'values kept for another node are miscounted');
}
