/**
 * The pushes that wait for their connections. Subscribers share a message's bytes, and each gets
 * all that has gathered for it in one piece.
 */
import { assert } from '../../base/assert.ts';
import { Arena } from '../../core/arena.ts';
import { type Budget, WORK } from '../../core/budget/budget.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import type { Connections } from '../clients/connection-table.ts';
import type { Subscriber, Subscribers } from './subscribers.ts';

/** A piece of this size is not copied to join others. */
export const LARGE_PIECE_BYTES = 4096;
/** A system call. */
const SEND_WORK = 16 * WORK.KEY;
/** This piece follows every payload that is a piece of its own. */
export const PAYLOAD_END = latin1Bytes('\r\n');

const ARRAY_MARK = '*'.charCodeAt(0);
const PUSH_MARK = '>'.charCodeAt(0);

const protocolBit = ({ listener }: Subscriber): number => (listener.isResp3 ? 2 : 1);

export class Outgoing {
  /** The queued bytes of all subscribers. A shared piece counts for each of them. */
  bytes = 0;
  /** The subscribers with pieces that may be sent. They take turns. */
  readonly #ready = new Set<Subscriber>();
  readonly #joined = new Arena();

  get hasReady(): boolean {
    return this.#ready.size > 0;
  }

  add(subscriber: Subscriber, piece: Uint8Array): void {
    if (subscriber.pieces.length === 0 && !subscriber.isHeld) this.#ready.add(subscriber);
    assert(!subscriber.hasLeft, 'delivery', 'a push for a subscriber that has left');
    subscriber.pieces.push(piece);
    subscriber.pieceBytes += piece.length;
    subscriber.pieceProtocols |= protocolBit(subscriber);
    this.bytes += piece.length;
  }

  hold(subscriber: Subscriber): void {
    subscriber.isHeld = true;
    this.#ready.delete(subscriber);
  }

  release(subscriber: Subscriber): void {
    subscriber.isHeld = false;
    if (!subscriber.hasLeft) this.#ready.add(subscriber);
  }

  drop(subscriber: Subscriber): void {
    this.bytes -= subscriber.pieceBytes;
    subscriber.pieces = [];
    subscriber.pieceBytes = 0;
    subscriber.pieceProtocols = 0;
    this.#ready.delete(subscriber);
  }

  /** A subscriber may have `spareBytes` more unsent than the usual limit. */
  send(connections: Connections, subscribers: Subscribers, budget: Budget, spareBytes = 0): void {
    for (const subscriber of this.#ready) {
      if (budget.isSpent) return;
      const { pieces, listener } = subscriber;
      budget.spent += SEND_WORK + subscriber.pieceBytes + 8 * WORK.STEP * pieces.length;
      if (subscriber.pieceProtocols !== protocolBit(subscriber)) this.#reencode(subscriber);
      this.drop(subscriber);
      if (!connections.push(listener.connection, joinPieces(this.#joined, pieces), spareBytes)) {
        subscribers.close(subscriber, 'slow');
      } else if (subscriber.isAnswered) {
        subscriber.change = null;
        subscriber.isAnswered = false;
        subscriber.wasAnswered = true;
        if (subscriber.isLastReply) connections.close(listener.connection);
        else connections.unblock(listener.connection);
      }
      if (subscriber.bytes === 0 && subscriber.change === null) subscribers.leave(subscriber);
    }
  }

  /**
   * HELLO has changed the protocol while messages waited. The two encodings of a message differ only
   * in the first byte. Other subscribers share the piece, so this changes a copy.
   */
  #reencode({ pieces, listener }: Subscriber): void {
    const [old, mark] = listener.isResp3 ? [ARRAY_MARK, PUSH_MARK] : [PUSH_MARK, ARRAY_MARK];
    const arena = this.#joined;
    for (const [index, piece] of pieces.entries()) {
      if (piece[0] !== old || pieces[index + 1] === PAYLOAD_END) continue;
      const at = arena.reserve(piece.length);
      arena.bytes.set(piece, at);
      arena.bytes[at] = mark;
      pieces[index] = arena.take();
    }
  }
}

/** Copies neighbouring small pieces into one. */
export function joinPieces(arena: Arena, pieces: readonly Uint8Array[]): readonly Uint8Array[] {
  if (pieces.length < 2) return pieces;
  const joined: Uint8Array[] = [];
  for (const piece of pieces) {
    if (piece.length < LARGE_PIECE_BYTES) {
      const at = arena.reserve(piece.length);
      arena.bytes.set(piece, at);
      continue;
    }
    if (arena.pendingBytes > 0) joined.push(arena.take());
    joined.push(piece);
  }
  if (arena.pendingBytes > 0) joined.push(arena.take());
  return joined;
}
