/**
 * The twin of the native reader's rounds (native/reader/confirmer.h). src/ports/mandate.ts has their
 * rules. It asks all voters at once, where the native reader may ask the quickest first.
 */
import { toHex } from '../../src/base/bytes.ts';
import { NEVER, type NodeId } from '../../src/base/units.ts';
import {
  newPeerFrameView,
  peerFrameCluster,
  peerFrameFromStore,
  peerFrameToStore,
  readPeerFrame,
} from '../../src/core/protocol/peer-frame.ts';
import {
  CONFIRM_TYPE,
  type ConfirmMessage,
  decodeConfirmFrame,
  encodeConfirmFrame,
} from '../../src/node/direct/frames.ts';
import type { ConfirmedCounts, Mandate, Quorum, QuorumPeer } from '../../src/ports/mandate.ts';
import type { NetPort } from '../../src/ports/net.ts';
import type { ReaderEvent } from '../../src/ports/reader.ts';
import type { Clock } from './clock.ts';

export const CLOCKS_APART_MS_MAX = 5;

export type RoundNote = 'failed' | 'relayed' | 'old-answer' | 'commit-wanted';

export interface RoundsOptions {
  readonly clock: Clock;
  readonly net: NetPort;
  readonly deliver: (event: ReaderEvent) => void;
  readonly observer: { noted(note: RoundNote): void } | null;
}

export interface ReadIndex {
  readonly index: number;
  readonly stamp: number;
}

interface Round extends ReadIndex {
  readonly round: number;
  readonly failsAt: number;
  /** The reads up to `number`, and the followers' questions, that it serves. */
  readonly number: number;
  readonly reads: number;
  readonly questions: ReadonlyMap<QuorumPeer, ConfirmMessage>;
  readonly answered: Set<QuorumPeer>;
}

/** Whether a permit or a mandate stands by the host's clocks. */
export function stands({ end, wallOffset }: Pick<Mandate, 'end' | 'wallOffset'>, clock: Clock) {
  const now = clock.monotonicMs();
  return now < end && Math.abs(clock.wallMs() - now - wallOffset) <= CLOCKS_APART_MS_MAX;
}

export class SimulatedRounds {
  readonly #options: RoundsOptions;
  /** What the core has published, whether or not its time is up. */
  mandate: Mandate | null = null;
  #quorum: Quorum | null = null;
  #isProven = false;
  #lastRound = 0;
  #open: Round | null = null;
  /** The reads and the questions that wait for the next round. */
  #number = 0;
  #reads = 0;
  #questions = new Map<QuorumPeer, ConfirmMessage>();
  readonly #told = new WeakMap<QuorumPeer, number>();
  #confirmed: (ReadIndex & { readonly number: number })[] = [];
  #counts = { own: 0, ofFollowers: 0 };

  constructor(options: RoundsOptions) {
    this.#options = options;
  }

  /** When `step` is due again, on the monotonic clock. */
  get deadline(): number {
    return this.#open?.failsAt ?? NEVER;
  }

  takeCounts(): ConfirmedCounts | null {
    const counts = this.#counts;
    this.#counts = { own: 0, ofFollowers: 0 };
    return counts.own + counts.ofFollowers === 0 ? null : counts;
  }

  /** The index and the stamp under which the read with this number may run. Null: it may not. */
  readIndexFor(number: number, appliedIndex: number): ReadIndex | null {
    const at = this.#confirmed.findLastIndex(({ index }) => index <= appliedIndex);
    if (at < 0) return null;
    this.#confirmed.splice(0, at);
    return number <= this.#confirmed[0]!.number ? this.#confirmed[0]! : null;
  }

  /** `reads` have begun to wait since the last step, up to `number`. */
  step(number: number, reads: number): void {
    const { clock, deliver } = this.#options;
    this.#number = number;
    this.#reads += reads;
    const quorum = this.#currentQuorum();
    if (clock.monotonicMs() >= this.deadline) this.#fail();
    const isAsking = this.#reads > 0 && quorum !== null && this.mandate!.mayAsk;
    if (this.#reads > 0 && !(isAsking && this.#isProven)) {
      deliver({ kind: 'reads-waiting', number, reads: this.#reads });
      this.#reads = 0;
    }
    if (this.#open === null && (isAsking || this.#questions.size > 0)) this.#begin(quorum!);
  }

  /** False: the frame is the core's. */
  receive(frame: Uint8Array): boolean {
    const quorum = this.#currentQuorum();
    const message = decodeConfirmFrame(frame)!;
    if (quorum === null || message.term !== quorum.term) return false;
    const peer = senderOf(frame, quorum);
    if (peer === null) return false;
    if (message.type === CONFIRM_TYPE.ANSWER) this.#takeAnswer(quorum, peer, message);
    else if (!quorum.isLeader) this.#answer(peer, message, { index: 0, stamp: 0 });
    else if (quorum.needed > Number(peer.isVoter)) this.#questions.set(peer, message);
    else this.#answer(peer, message, this.#readIndex());
    return true;
  }

  #currentQuorum(): Quorum | null {
    const { mandate } = this;
    const quorum = mandate !== null && stands(mandate, this.#options.clock) ? mandate.quorum : null;
    if (quorum !== this.#quorum) {
      this.#quorum = quorum;
      this.#questions.clear();
      this.#fail();
    }
    return quorum;
  }

  #fail(): void {
    const reads = this.#open?.reads ?? 0;
    if (reads > 0) this.#options.observer?.noted('failed');
    this.#reads += reads;
    this.#open = null;
    this.#isProven = false;
  }

  #readIndex(): ReadIndex {
    const { commitIndex, stampOffset } = this.mandate!;
    return { index: commitIndex, stamp: this.#options.clock.monotonicMs() + stampOffset };
  }

  #begin({ boot, term, peers, patienceMs }: Quorum): void {
    this.#open = {
      ...this.#readIndex(),
      round: ++this.#lastRound,
      failsAt: this.#options.clock.monotonicMs() + patienceMs,
      number: this.#number,
      reads: this.#reads,
      questions: this.#questions,
      answered: new Set(),
    };
    this.#reads = 0;
    this.#questions = new Map();
    const { round, index, reads } = this.#open;
    const question = { type: CONFIRM_TYPE.QUESTION, term, boot, round, index, stamp: 0, reads };
    for (const peer of peers) if (peer.isVoter) this.#send(peer, question);
  }

  #takeAnswer(quorum: Quorum, peer: QuorumPeer, answer: ConfirmMessage): void {
    const open = this.#open;
    const { observer } = this.#options;
    if (open === null || !peer.isVoter) return;
    if (answer.boot !== quorum.boot || answer.round !== open.round) {
      observer?.noted('old-answer');
      return;
    }
    if (open.answered.add(peer).size < quorum.needed) return;
    this.#open = null;
    this.#isProven = true;
    const { index, stamp } = quorum.isLeader ? open : answer;
    if (open.reads > 0) this.#confirmed.push({ number: open.number, index, stamp });
    this.#counts.own += open.reads;
    for (const [follower, question] of open.questions) this.#answer(follower, question, open);
    if (open.questions.size > 0) observer?.noted('relayed');
  }

  #answer(peer: QuorumPeer, question: ConfirmMessage, { index, stamp }: ReadIndex): void {
    this.#send(peer, { ...question, type: CONFIRM_TYPE.ANSWER, index, stamp, reads: 0 });
    if (index === 0 || question.reads === 0) return;
    this.#counts.ofFollowers += question.reads;
    if (index <= Math.max(question.index, this.#told.get(peer) ?? 0)) return;
    this.#told.set(peer, index);
    this.#options.observer?.noted('commit-wanted');
    this.#options.deliver({ kind: 'commit-wanted', peer: peer.address.to });
  }

  #send({ address }: QuorumPeer, message: ConfirmMessage): void {
    this.#options.net.sendPeer(address.to as NodeId, encodeConfirmFrame(address, message));
  }
}

const view = newPeerFrameView();

function senderOf(frame: Uint8Array, { peers }: Quorum): QuorumPeer | null {
  if (readPeerFrame(view, frame) !== null) return null;
  const isSender = ({ address }: QuorumPeer): boolean =>
    view.from === address.to &&
    view.to === address.from &&
    peerFrameCluster(view) === toHex(address.cluster) &&
    peerFrameFromStore(view) === toHex(address.toStore) &&
    peerFrameToStore(view) === toHex(address.fromStore);
  return peers.find(isSender) ?? null;
}
