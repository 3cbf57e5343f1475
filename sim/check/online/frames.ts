/** Decodes outgoing frames for the checkers, with the decoders that the receivers use. */

import { getU64 } from '../../../src/base/bytes.ts';
import type { GroupId, NodeId, StoreId } from '../../../src/base/units.ts';
import { decodeStatus } from '../../../src/core/formation/codec.ts';
import {
  CHANNEL,
  nextMessage,
  type PeerFrameView,
  peerFrameFromStore,
  peerFrameToStore,
  readPeerFrame,
} from '../../../src/core/protocol/peer-frame.ts';
import { MESSAGE_TYPE, readMessage } from '../../../src/core/raft/codec.ts';
import type { Append, Message } from '../../../src/core/raft/message.ts';
import { REPAIR_TYPE } from '../../../src/core/repair/codec.ts';
import type { Member } from '../../../src/core/types.ts';

/** A leader's approval to discard a store. */
interface DiscardApproval {
  readonly type: 'discard-approval';
  readonly to: Member;
}

/** A bootstrapping or joining node reports that its store is empty. */
interface EmptyStoreReport {
  readonly type: 'empty';
}

export type SentMessage =
  Exclude<Message, Append> | AppendHead | DiscardApproval | EmptyStoreReport;

/** Yields the Raft messages, discard approvals and empty-store reports in `frame`. */
export function* messagesIn(
  view: PeerFrameView,
  frame: Uint8Array,
): Generator<{ group: GroupId; message: SentMessage }> {
  if (readPeerFrame(view, frame) !== null) return;
  while (nextMessage(view)) {
    if (view.channel === CHANNEL.FORMATION && isEmptyIn(view)) {
      yield { group: view.group as GroupId, message: { type: 'empty' } };
    }
    const isApproval =
      view.channel === CHANNEL.REPAIR && view.type === REPAIR_TYPE.DISCARD_APPROVAL;
    if (view.channel !== CHANNEL.RAFT && !isApproval) continue;
    if (view.channel === CHANNEL.RAFT && view.type === MESSAGE_TYPE.append) {
      yield { group: view.group as GroupId, message: appendHeadOf(view) };
      continue;
    }
    const from = { id: view.from as NodeId, store: peerFrameFromStore(view) as StoreId };
    const to = { id: view.to as NodeId, store: peerFrameToStore(view) as StoreId };
    const group = view.group as GroupId;
    if (isApproval) {
      yield { group, message: { type: 'discard-approval', to } };
      continue;
    }
    const range = { at: view.bodyAt, end: view.bodyAt + view.bodyBytes };
    const message = readMessage(view.type, { from, to, group }, view.bytes, range);
    if (message !== null && message.type !== 'append') yield { group, message };
  }
}

function isEmptyIn({ bytes, bodyAt, bodyBytes }: PeerFrameView): boolean {
  return decodeStatus(bytes.subarray(bodyAt, bodyAt + bodyBytes))?.isEmpty === true;
}

/** An append without its entries, whose checksums are expensive to verify. */
export interface AppendHead {
  readonly type: 'append';
  readonly term: number;
  readonly previousIndex: number;
  readonly previousTerm: number;
  readonly commitIndex: number;
}

function appendHeadOf({ bytes, bodyAt }: PeerFrameView): AppendHead {
  return {
    type: 'append',
    term: getU64(bytes, bodyAt),
    previousIndex: getU64(bytes, bodyAt + 8),
    previousTerm: getU64(bytes, bodyAt + 16),
    commitIndex: getU64(bytes, bodyAt + 24),
  };
}
