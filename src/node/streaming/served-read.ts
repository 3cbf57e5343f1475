/**
 * A streamed read of one of this node's stores. Its client is on this node, or on the one that asks for its pieces.
 *
 * 1. A slice runs only between the store's jobs, and after its cold values were read or repaired. It takes
 *    its work from the turn's budget. If the jobs have left none, they rest for one turn.
 * 2. Another node asks for the bytes from an offset on. The last answer is kept, because it may be lost.
 * 3. A result may never reach its client. So a read ends if nobody has taken it or asked for it for a while.
 */
import type { AdoptedRead, StubAhead } from '../../core/engine/moments/keeper.ts';
import { mayBeRepaired } from '../../core/engine/moments/streamed-read.ts';
import { FORWARD_TYPE } from '../../core/forward/codec.ts';
import type { Member } from '../../core/types.ts';
import type { ReplySource } from '../clients/outlets.ts';
import { AWAITED_MS, Fetcher } from '../values/fetcher.ts';
import { encodeHandle, STATES, sendFields } from './messages.ts';
import type { StreamingView } from './view.ts';

/** A turn's budget has room for so many slices. */
const SLICES_PER_TURN = 16;
/** A slice does at most this much work for each byte of `piece-threshold`, so that tests can make it short. */
const WORK_PER_THRESHOLD = 16;
const PIECE_BYTES_MAX = 1024 * 1024;
const NONE = new Uint8Array(0);

/** Takes over a read that a store has opened, and returns its handle. */
export function serveRead(node: StreamingView, read: AdoptedRead): Uint8Array {
  const { streamed, self, nonce } = node;
  streamed.lastNumber = (streamed.lastNumber + 1) >>> 0;
  const number = streamed.lastNumber;
  streamed.served.set(number, new ServedRead(node, read, number));
  streamed.dueAt = 0;
  return encodeHandle({ member: self!, nonce, number });
}

export class ServedRead implements ReplySource {
  /** When another node last asked for it. It is infinite once a client of this node has it. */
  wantedAt: number;
  /** The node whose question for the next piece is unanswered. */
  asker: Member | null = null;
  readonly #node: StreamingView;
  readonly #read: AdoptedRead;
  readonly #number: number;
  /** The next slice's cold values, and their reads, for which that slice waits until `#awaitedUntil`. */
  #stubs: readonly StubAhead[] = [];
  #fetcher: Fetcher | null = null;
  #awaitedUntil = 0;
  /** The last piece that was sent, its offset in the reply, and the rest of its slice. */
  #piece: Uint8Array = NONE;
  #offset = 0;
  #rest: Uint8Array = NONE;

  constructor(node: StreamingView, read: AdoptedRead, number: number) {
    this.#node = node;
    this.#read = read;
    this.#number = number;
    this.wantedAt = node.now;
  }

  get state(): ReplySource['state'] {
    const { state } = this.#read;
    return state === 'done' && this.#rest.length > 0 ? 'open' : state;
  }

  take(): Uint8Array | null {
    const read = this.#read;
    const { store } = read;
    const { groups, config, storeBudget, streamed } = this.#node;
    if (groups.find((group) => group.store === store)?.rebuild !== null) read.lose('lost');
    if (read.state !== 'open') return NONE;
    if (store.paused !== null || read.awaitsRepair || this.#awaitsValues()) return null;
    if (storeBudget.isSpent || storeBudget.spent >= streamed.workLimit) {
      this.#node.mustStoresRest ||= storeBudget.isSpent;
      streamed.dueAt = this.#node.now;
      return null;
    }
    const most = WORK_PER_THRESHOLD * store.settings!.named.pieceThreshold;
    return read.next(Math.min(most, Math.ceil(config.turnWorkMax / SLICES_PER_TURN)));
  }

  close(): void {
    this.#read.lose('lost');
    this.#node.streamed.served.delete(this.#number);
  }

  /** Rule 1. */
  #awaitsValues(): boolean {
    const { now } = this.#node;
    if (this.#fetcher === null) {
      this.#stubs = this.#read.stubsAhead();
      if (this.#stubs.length === 0) return false;
      this.#awaitedUntil = now + AWAITED_MS;
    }
    const isPatient = now < this.#awaitedUntil;
    let fetcher = this.#fetcher;
    if (isPatient && fetcher?.awaited.some(({ isDone }) => !isDone)) return true;
    const isUnsure =
      fetcher?.damage !== null ||
      fetcher.lacksRoom ||
      fetcher.awaited.some(({ isInvalid }) => isInvalid);
    if (isUnsure) fetcher = new Fetcher(this.#node, this.#read.store).stubs(this.#stubs);
    const { awaited, lacksRoom, damage } = fetcher!;
    const isReading = isPatient && (lacksRoom || awaited.some(({ isDone }) => !isDone));
    this.#fetcher = isReading || (damage !== null && mayBeRepaired(damage)) ? fetcher : null;
    return this.#fetcher !== null;
  }

  /** Rule 2. A question for any other offset has been overtaken. */
  ask(from: Member, offset: number): void {
    if (offset === this.#offset + this.#piece.length) this.asker = from;
    else if (offset === this.#offset) this.#send(from);
  }

  /** Answers `asker`, unless the slice must wait. Returns whether it has worked. */
  answer(): boolean {
    const bytes = this.#rest.length > 0 ? this.#rest : this.take();
    if (bytes === null) return false;
    const most = Math.min(PIECE_BYTES_MAX, this.#node.config.forwardReplyBytesMax >> 1);
    this.#offset += this.#piece.length;
    this.#piece = bytes.subarray(0, most);
    this.#rest = bytes.subarray(most);
    this.#send(this.asker!);
    this.asker = null;
    return true;
  }

  #send(to: Member): void {
    const fields = [
      this.#node.nonce,
      this.#number,
      this.#offset,
      STATES.indexOf(this.state),
      this.#piece,
    ];
    sendFields(this.#node, to, FORWARD_TYPE.PIECE, fields);
  }
}
