/**
 * The leader's side of forwarding: runs each forwarded request once, in order, and caches the reply
 * until the follower has it (requests/served-streams.ts).
 *
 * 1. A sender is identified by store, process run, group and term. Only the leader of that term
 *    runs its batches, and only the next in sequence. Duplicates are answered from the cache.
 * 2. A sender has one stream at a time. The first request of a newer stream ends the older ones.
 *    Their late batches are ignored, and new requests run after those already accepted.
 * 3. A reply is cached until the sender acknowledges it or stays silent for long. The sequence
 *    number is kept for the whole term, so a stream survives silence.
 * 4. The reply to a batch must fit into one frame. Each row has reserved space for a number or an
 *    error code. If a value does not fit, a read or failed compare-and-swap is refused, and an
 *    applied write is reported without its value. From feature level 9 on, the values of writes and
 *    those that need a frame of their own exceed it instead (reply-parts.ts).
 * 5. The same happens to a value that would exceed the stream's cache limit.
 * 6. A change of leader refuses nothing to a follower that can find outcomes in its log
 *    (outcomes.ts). During a transfer its batches are ignored, as if they were lost. A former leader
 *    drops a reply with refusals. The follower sends those requests again, to whichever node leads.
 */

import { clearList } from '../../base/lists.ts';
import { SINCE } from '../../core/capabilities.ts';
import { newCommandView, readCommand } from '../../core/command.ts';
import { hasCapability } from '../../core/engine/databases.ts';
import {
  encodeRequestHead,
  FORWARD_TYPE,
  type ForwardRequest,
  REQUEST_FLAG,
  REQUEST_HEAD_BYTES,
  readRequestHead,
  requestFlags,
} from '../../core/forward/codec.ts';
import { CHANNEL, type PeerFrameView } from '../../core/protocol/peer-frame.ts';
import { isRead, type Member, OPERATION } from '../../core/types.ts';
import { type Group, isLeading } from '../group.ts';
import { addToBatch } from '../proposals/propose.ts';
import type { ServedBatch, ServedStream } from '../requests/served-streams.ts';
import { tellIfBusy } from './busy-notices.ts';
import { holdsPatientRequests } from './patience.ts';
import { sendPart } from './reply-parts.ts';
import type { ForwardingView } from './view.ts';

/** The leader's waiters look for pushes in batches of at most this size. A busy follower's are not worth reading. */
const SEARCHED_BYTES_MAX = 16 * 1024;
const SEARCHED_ROWS_MAX = 8;

/** Sends the replies that were completed in this turn. */
export function sendServedReplies(node: ForwardingView): void {
  const { ready } = node.served;
  if (ready.length === 0) return;
  for (const batch of ready) sendReply(node, batch);
  clearList(ready);
}

function sendReply(node: ForwardingView, batch: ServedBatch): void {
  const { stream, reply } = batch;
  if (batch.isTracked && batch.isUnavailable && !isLeading(stream.group)) return;
  const head = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.REPLY, group: stream.group.id };
  const isLong = batch.spareBytes < 0 && reply!.length > node.config.forwardReplyBytesMax;
  if (isLong && hasCapability(stream.group.store, SINCE.largeValues)) sendPart(node, batch, 0);
  else node.peers!.send(stream.from, head, [reply!]);
}

export function receiveRequest(
  node: ForwardingView,
  group: Group,
  view: PeerFrameView,
  from: Member,
): void {
  const end = view.bodyAt + view.bodyBytes;
  const request = readRequestHead(view.bytes, view.bodyAt, end);
  if (request === null || request.count > node.config.forwardRowsMax) {
    node.counters.badFrames++;
    return;
  }
  // Ignore requests for another leader or term. They never run, which outcomes.ts relies on.
  if (!isLeading(group) || group.raft.currentTerm !== request.term) return;
  const stream = node.served.stream(from, group, request);
  if (stream === null) return;
  stream.lastHeard = node.now;
  for (const sequence of stream.batches.keys()) {
    if (sequence < request.lowestUnanswered) stream.batches.delete(sequence);
  }
  stream.valueBytes = 0;
  for (const { valueBytes } of stream.batches.values()) stream.valueBytes += valueBytes;
  if (view.type === FORWARD_TYPE.QUESTION) {
    reportProgress(node, stream, request.sequence);
    tellIfBusy(node, group, from);
    return;
  }
  const known = stream.batches.get(request.sequence);
  if (known !== undefined && known.reply !== null) sendReply(node, known);
  if (request.sequence !== stream.lastSequence + 1) return;
  const flags = requestFlags(view.bytes, view.bodyAt);
  if (holdsPatientRequests(group) && (flags & REQUEST_FLAG.RECORD_ORIGINS) !== 0) return;
  stream.lastSequence = request.sequence;
  execute(node, { stream, request, flags }, view.bytes, {
    at: view.bodyAt + REQUEST_HEAD_BYTES,
    end,
  });
}

function reportProgress(node: ForwardingView, stream: ServedStream, query: number): void {
  const { nonce, term, lastSequence, batches } = stream;
  const open = [...batches.values()].find(({ reply }) => reply === null);
  const progress = {
    nonce,
    term,
    sequence: lastSequence,
    lowestUnanswered: open?.sequence ?? lastSequence + 1,
    count: query,
  };
  const head = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.PROGRESS, group: stream.group.id };
  node.peers!.send(stream.from, head, [encodeRequestHead(progress)]);
}

interface AcceptedBatch {
  readonly stream: ServedStream;
  readonly request: ForwardRequest;
  readonly flags: number;
}

function execute(
  node: ForwardingView,
  { stream, request, flags }: AcceptedBatch,
  source: Uint8Array,
  range: { readonly at: number; readonly end: number },
): void {
  const { sequence, lowestUnanswered, count } = request;
  const isTracked = (flags & REQUEST_FLAG.RECORD_ORIGINS) !== 0;
  const floor =
    (flags & REQUEST_FLAG.KEEP_RESULTS) === 0 ? 0 : Math.min(lowestUnanswered, sequence);
  const requester = node.served.open(stream, sequence, count, { isTracked, floor });
  stream.requestBytes += range.end - range.at;
  const command = newCommandView();
  const isSmall = count <= SEARCHED_ROWS_MAX && range.end - range.at <= SEARCHED_BYTES_MAX;
  const pushes = isSmall ? node.summary.pushes : null;
  let at = range.at;
  for (let slot = 0; slot < request.count; slot++) {
    if (!readCommand(source, at, range.end, command)) {
      requester.refuse(slot, 'MALFORMED');
      continue;
    }
    const { size, operation } = command;
    if (isRead(operation)) node.served.markRead(requester.id, slot);
    const routed = { requester, slot, operation, source, at, bytes: size };
    if (pushes !== null && operation === OPERATION.COMMANDS)
      node.summary.visitRequest(routed, pushes);
    addToBatch(node, stream.group, routed);
    at += size;
  }
}
