/**
 * Streamed replies (ADR 0133). A store answers a long read with a handle, and the client's node pulls the bytes:
 *
 *   the store's read ─► served-read.ts ─┬───────────────────────────────┬─► clients/outlets.ts
 *                                       └─ pieces ─► remote-read.ts ────┘   (spreading/merged-source.ts joins groups)
 */
import { NEVER } from '../../base/units.ts';
import { FieldReader } from '../../core/body-fields.ts';
import { FORWARD_TYPE } from '../../core/forward/codec.ts';
import { sameMember } from '../../core/members.ts';
import type { PeerFrameView } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import { POLL_MS, type ReplySource } from '../clients/outlets.ts';
import { readHandle, STATES, sendFields, WISH } from './messages.ts';
import { RemoteRead } from './remote-read.ts';
import type { StreamingView } from './view.ts';

/** The reads of this node's clients get this share of a turn's budget, and so do those of other nodes. */
const TURN_SHARE = 1 / 4;
/** A read and its client wait for each other for so many timeouts of requests. */
const PATIENCE_TIMEOUTS = 2;

const LOST: ReplySource = { state: 'lost', take: () => null, close() {} };

export function openSource(node: StreamingView, bytes: Uint8Array): ReplySource {
  const handle = readHandle(bytes);
  if (!sameMember(handle.member, node.self!)) return new RemoteRead(node, handle);
  const read = node.streamed.served.get(handle.number);
  if (read !== undefined) read.wantedAt = NEVER;
  return read ?? LOST;
}

/** Call it in every turn while `streamed` or the outlets have a time at which they are due. */
export function serveStreams(node: StreamingView): void {
  const { streamed, now, config, storeBudget } = node;
  const patienceMs = PATIENCE_TIMEOUTS * node.requestTimeout.patienceMs();
  const share = Math.ceil(TURN_SHARE * config.turnWorkMax);
  streamed.dueAt = NEVER;
  streamed.workLimit = storeBudget.spent + share;
  node.connections.outlets.write({ now, bytesMax: share, patienceMs });
  streamed.workLimit = storeBudget.spent + share;
  let dueAt: number = NEVER;
  for (const [number, read] of [...streamed.served]) {
    // The results of a job wait for its end.
    if (node.pausedJob !== null) read.wantedAt = Math.max(read.wantedAt, now);
    if (now >= read.wantedAt + patienceMs) read.close();
    else if (read.asker === null) dueAt = Math.min(dueAt, Math.ceil(read.wantedAt + patienceMs));
    else {
      dueAt = Math.min(dueAt, now + POLL_MS);
      if (!read.answer()) continue;
      streamed.served.delete(number);
      streamed.served.set(number, read);
    }
  }
  for (const read of streamed.remote) dueAt = Math.min(dueAt, read.keep());
  streamed.dueAt = Math.min(streamed.dueAt, dueAt);
}

export function receiveAboutPieces(node: StreamingView, view: PeerFrameView, from: Member): void {
  const body = new FieldReader(view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes));
  const [nonce, number, offset, kind] = [
    body.number(),
    body.number(),
    body.number(),
    body.number(),
  ];
  const bytes = view.type === FORWARD_TYPE.PIECE ? body.bytes() : null;
  if (!body.isValid || kind >= STATES.length) node.counters.badFrames++;
  else if (bytes !== null) {
    const isNamed = ({ handle }: RemoteRead): boolean =>
      handle.number === number && handle.nonce === nonce && sameMember(handle.member, from);
    node.streamed.remote.values().find(isNamed)?.receive(offset, STATES[kind]!, bytes);
  } else {
    const read = nonce === node.nonce ? node.streamed.served.get(number) : undefined;
    if (read !== undefined) read.wantedAt = node.now;
    if (kind === WISH.CLOSE) read?.close();
    else if (kind === WISH.PIECE && read !== undefined) read.ask(from, offset);
    else if (read === undefined) {
      const fields = [nonce, number, offset, STATES.indexOf('lost'), new Uint8Array(0)];
      sendFields(node, from, FORWARD_TYPE.PIECE, fields);
    }
  }
}
