/**
 * Learns the outcome of forwarded writes from a later leader's kept results (group-state/kept-results.ts).
 * See docs/internals/protocol/peers.md#forwarding for the two messages.
 *
 * A leader answers only once it has applied an entry of a later term than the stream's. If its
 * results are complete, the batch's other writes will never run (outcomes.ts, rule 2).
 */

import { encodeFields, type Field, FieldReader } from '../../core/body-fields.ts';
import { FORWARD_TYPE, readReplyRow } from '../../core/forward/codec.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import type { Group } from '../group.ts';
import type { ForwardStream } from '../group-state/forward-stream.ts';
import { leaderOf, type Route, termOf } from '../route.ts';
import { deliverRow, newReplyRow } from './reply-rows.ts';
import type { ForwardingView } from './view.ts';

/** Every turn while requests wait for their outcome. */
export function askForOutcomes(node: ForwardingView, route: Route, stream: ForwardStream): void {
  const leader = leaderOf(node, route);
  if (leader === null || termOf(route) <= stream.term || node.now < stream.askAt) return;
  const fields = [stream.nonce, stream.term];
  for (const { sequence, afterIndex, isKept, isSettled } of stream.outstanding) {
    if (isKept && !isSettled) fields.push(sequence, afterIndex);
  }
  if (fields.length === 2) return;
  stream.askAt = node.now + node.config.heartbeatMs;
  const question = encodeFields(fields);
  if (leader.id !== node.config.id) send(node, route, leader, FORWARD_TYPE.ASK, question);
  else if (route.replica !== null) {
    for (const body of answersTo(route.replica, leader, question)) takeAnswer(node, route, body);
  }
}

function send(
  node: ForwardingView,
  { id }: Route,
  to: Member,
  type: number,
  body: Uint8Array,
): void {
  node.peers!.send(to, { channel: CHANNEL.FORWARD, type, group: id }, [body]);
}

export function answerAsk(
  node: ForwardingView,
  group: Group,
  from: Member,
  question: Uint8Array,
): void {
  for (const body of answersTo(group, from, question)) {
    send(node, group.route, from, FORWARD_TYPE.OUTCOMES, body);
  }
}

/** One for each batch. The limit of the kept results makes it fit into a frame. */
function answersTo(group: Group, from: Member, question: Uint8Array): Uint8Array[] {
  const { kept } = group.routing;
  const reader = new FieldReader(question);
  const [nonce, term] = [reader.number(), reader.number()];
  const answers: Uint8Array[] = [];
  if (group.rebuild !== null || group.store.appliedTerm <= term) return answers;
  while (reader.hasMore) {
    const [sequence, afterIndex] = [reader.number(), reader.number()];
    const isComplete = kept.isCompleteAfter(afterIndex, group.store);
    const fields: Field[] = [nonce, sequence, Number(isComplete)];
    for (const { row, rows } of kept.runsOf(from.id, nonce, sequence)) fields.push(row, rows);
    if (reader.isValid) answers.push(encodeFields(fields));
  }
  return answers;
}

export function takeAnswer(node: ForwardingView, { routing: { stream } }: Route, body: Uint8Array) {
  const reader = new FieldReader(body);
  const [nonce, sequence, isComplete] = [reader.number(), reader.number(), reader.number() === 1];
  const batch = stream?.outstanding.find((one) => one.sequence === sequence);
  if (stream?.nonce !== nonce || batch === undefined) return;
  const row = newReplyRow();
  while (reader.hasMore) {
    let n = reader.number();
    const bytes = reader.bytes();
    for (let at = 0; at < bytes.length; n++) {
      at = readReplyRow(bytes, at, bytes.length, row);
      if (at < 0 || n >= batch.requests.rows.count) return;
      deliverRow(node, batch.requests, n, { row, bytes });
    }
  }
  if (!reader.isValid) return;
  if (isComplete) batch.isSettled = true;
  else batch.isKept = false;
}
