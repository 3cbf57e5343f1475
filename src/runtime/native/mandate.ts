/**
 * The mandate on the native helper. Its numbers go into shared memory, and take effect at once. Its
 * quorum travels as an order, and the reader has no mandate until both name the same quorum.
 */
import { concatBytes, putU64 } from '../../base/bytes.ts';
import { BLANK_QUESTION, encodeConfirmFrame } from '../../node/direct/frames.ts';
import type { ConfirmedCounts, Mandate, MandatePort, Quorum } from '../../ports/mandate.ts';
import { ORDER } from './net-binding.ts';
import type { NativePoller } from './poller.ts';

/** native/reader/mandate.h has the same layout: four 32-bit words, then two slots of doubles. */
const WORD = { VERSION: 0, OWN_READS: 1, FOLLOWER_READS: 2 } as const;
const SLOT = { QUORUM: 0, END: 1, WALL_OFFSET: 2, COMMIT: 3, STAMP_OFFSET: 4, MAY_ASK: 5 } as const;
const SLOTS_AT = 2;
const SLOT_NUMBERS = 6;
export const MANDATE_NUMBERS = SLOTS_AT + 2 * SLOT_NUMBERS;

export class NativeMandate implements MandatePort {
  readonly #poller: NativePoller;
  readonly #numbers: Float64Array;
  readonly #words: Int32Array;
  /** The last quorum that the poller was given, and its number. */
  #quorum: Quorum | null = null;
  #quorumNumber = 0;

  constructor(poller: NativePoller, shared: Float64Array) {
    this.#poller = poller;
    this.#numbers = shared;
    this.#words = new Int32Array(shared.buffer, shared.byteOffset, 2 * SLOTS_AT);
  }

  setMandate(mandate: Mandate): void {
    const { quorum } = mandate;
    if (quorum !== null && quorum !== this.#quorum) {
      this.#quorum = quorum;
      this.#poller.orderWhole(ORDER.QUORUM, 0, encodeQuorum(++this.#quorumNumber, quorum));
    }
    // The atomic load keeps the writes below from overtaking the last call's version.
    const version = (Atomics.load(this.#words, WORD.VERSION) + 1) & (2 ** 30 - 1);
    const at = SLOTS_AT + (version & 1) * SLOT_NUMBERS;
    const numbers = this.#numbers;
    numbers[at + SLOT.QUORUM] = quorum === null ? 0 : this.#quorumNumber;
    numbers[at + SLOT.END] = mandate.end;
    numbers[at + SLOT.WALL_OFFSET] = mandate.wallOffset;
    numbers[at + SLOT.COMMIT] = mandate.commitIndex;
    numbers[at + SLOT.STAMP_OFFSET] = mandate.stampOffset;
    numbers[at + SLOT.MAY_ASK] = mandate.mayAsk ? 1 : 0;
    Atomics.store(this.#words, WORD.VERSION, version);
  }

  takeConfirmed(): ConfirmedCounts | null {
    const own = Atomics.exchange(this.#words, WORD.OWN_READS, 0) >>> 0;
    const ofFollowers = Atomics.exchange(this.#words, WORD.FOLLOWER_READS, 0) >>> 0;
    return own + ofFollowers === 0 ? null : { own, ofFollowers };
  }
}

/** native/reader/confirmer.h has the layout. */
function encodeQuorum(number: number, quorum: Quorum): Uint8Array {
  const { boot, term, isLeader, needed, patienceMs, peers } = quorum;
  const fields = [number, boot, term, Number(isLeader), needed, patienceMs];
  const head = new Uint8Array(8 * fields.length);
  for (const [n, field] of fields.entries()) putU64(head, 8 * n, field);
  const parts = peers.flatMap(({ address, isVoter }) => [
    Uint8Array.of(Number(isVoter)),
    encodeConfirmFrame(address, BLANK_QUESTION),
  ]);
  return concatBytes([head, ...parts]);
}
