/**
 * From feature level 9 on, the reply to a batch may exceed a frame. It then travels in parts.
 *
 * The leader sends the first part in place of the reply, and the follower asks for each further one. So a
 * link's queue never holds more than one. The batch counts as unanswered until all have come.
 */
import { encodeFields, FieldReader } from '../../core/body-fields.ts';
import { FORWARD_TYPE } from '../../core/forward/codec.ts';
import { sameMember } from '../../core/members.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import type { Group } from '../group.ts';
import type { ForwardStream, Outstanding } from '../group-state/forward-stream.ts';
import type { ServedBatch } from '../requests/served-streams.ts';
import type { Route } from '../route.ts';
import type { ForwardingView } from './view.ts';

/** A part has this share of the largest reply in one frame. */
const PARTS_PER_FRAME = 4;
/** No reply is longer. The leader keeps less for a follower, unless it is one value. */
const REPLY_BYTES_MAX = 2 ** 30;

export function sendPart(node: ForwardingView, batch: ServedBatch, offset: number): void {
  const { stream, nonce, sequence, reply } = batch;
  const part = reply!.subarray(
    offset,
    offset + Math.ceil(node.config.forwardReplyBytesMax / PARTS_PER_FRAME),
  );
  const head = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.PART, group: stream.group.id };
  const fields = encodeFields([nonce, stream.term, sequence, offset, reply!.length, part.length]);
  node.peers!.send(stream.from, head, [fields, part]);
}

export function askForPart(node: ForwardingView, stream: ForwardStream, batch: Outstanding): void {
  const head = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.PART_QUESTION, group: stream.group };
  batch.sentAt = node.now;
  batch.lastQuery = stream.queries;
  const fields = [stream.nonce, stream.term, batch.sequence, batch.parts!.used];
  node.peers!.send(stream.leader, head, [encodeFields(fields)]);
}

export function answerPartQuestion(
  node: ForwardingView,
  group: Group,
  from: Member,
  body: Uint8Array,
): void {
  const fields = new FieldReader(body);
  const [nonce, term, sequence, offset] = [
    fields.number(),
    fields.number(),
    fields.number(),
    fields.number(),
  ];
  const batch = node.served.find(from, group, { nonce, term })?.batches.get(sequence);
  if (fields.isValid && batch?.reply && offset < batch.reply.length) sendPart(node, batch, offset);
}

/** Returns the whole reply once its last part has come. */
export function receivePart(
  node: ForwardingView,
  route: Route,
  from: Member,
  body: Uint8Array,
): Uint8Array | null {
  const { stream } = route.routing;
  const fields = new FieldReader(body);
  const [nonce, term, sequence, offset] = [
    fields.number(),
    fields.number(),
    fields.number(),
    fields.number(),
  ];
  const [length, part] = [fields.number(), fields.bytes()];
  if (!fields.isValid || length > REPLY_BYTES_MAX || offset + part.length > length) return null;
  if (stream?.nonce !== nonce || stream.term !== term || !sameMember(from, stream.leader))
    return null;
  const batch = stream.outstanding.find((it) => it.sequence === sequence);
  if (batch === undefined) return null;
  batch.parts ??= { bytes: new Uint8Array(length), used: 0 };
  const { parts } = batch;
  if (offset !== parts.used || length !== parts.bytes.length) return null;
  parts.bytes.set(part, offset);
  parts.used += part.length;
  if (parts.used === length) return parts.bytes;
  askForPart(node, stream, batch);
  return null;
}
