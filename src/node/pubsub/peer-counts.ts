/**
 * Keeps one peer's copy of this node's counts up to date.
 *
 * 1. One message is in flight, and is repeated until its receipt comes. A stream starts with all
 *    counts, and then carries those that have changed.
 * 2. A round is a moment at this node. A receipt shows that the peer has answered after it.
 * 3. A peer that does not answer is silent, and nothing waits for it until it answers again.
 */
import type { Member } from '../../core/types.ts';
import { type Count, encodeCounts, type Head } from './codec.ts';
import { bytesOf, type Topic, type Topics } from './topics.ts';

/** `bytesOf` measures both limits. The first one bounds the work of a message. */
const MESSAGE_BYTES_MAX = 512 * 1024;
const CHANGED_BYTES_SPARE = 16 * 1024 * 1024;

interface InFlight {
  readonly body: Uint8Array;
  readonly round: number;
  /** Whether the message has the last of the changes. */
  readonly isComplete: boolean;
  readonly since: number;
}

export class PeerCounts {
  readonly member: Member;
  /** The newest round whose counts the peer has. */
  syncedRound = 0;
  isSilent = false;
  inFlight: InFlight | null = null;
  sentAt = Number.NEGATIVE_INFINITY;
  /** Null: the next message starts a stream. */
  #head: Head | null = null;
  #unsent: Iterator<Topic, void> | null = null;
  readonly #changed = new Set<Topic>();
  #changedBytes = 0;
  readonly #topics: Topics;

  constructor(member: Member, topics: Topics) {
    this.member = member;
    this.#topics = topics;
  }

  get hasChanges(): boolean {
    return this.#head === null ? this.#topics.bytes > 0 : !this.#isDrained;
  }

  get #isDrained(): boolean {
    return this.#unsent === null && this.#changed.size === 0;
  }

  noteChange(topic: Topic): void {
    if (this.#head === null || this.#changed.has(topic)) return;
    this.#changed.add(topic);
    this.#changedBytes += bytesOf(topic.kind, topic.name);
    if (this.#changedBytes > this.#topics.bytes + CHANGED_BYTES_SPARE) this.restart();
  }

  restart(): void {
    this.#head = null;
    this.inFlight = null;
    this.#unsent = null;
    this.#changed.clear();
    this.#changedBytes = 0;
    this.sentAt = Number.NEGATIVE_INFINITY;
  }

  /** Makes the next message. `newStream` gives the head of a first one. */
  prepare(round: number, now: number, newStream: () => Head): InFlight {
    if (this.#head === null) this.#unsent = this.#topics.all();
    this.#head =
      this.#head === null ? newStream() : { ...this.#head, sequence: this.#head.sequence + 1 };
    const counts: Count[] = [];
    for (let bytes = 0; bytes < MESSAGE_BYTES_MAX;) {
      const topic = this.#nextTopic();
      if (topic === null) break;
      const { kind, name } = topic;
      counts.push({ kind, name, count: this.#topics.countOf(kind, name) });
      bytes += bytesOf(kind, name);
    }
    const body = encodeCounts(this.#head, counts);
    this.inFlight = { body, round, isComplete: this.#isDrained, since: now };
    return this.inFlight;
  }

  #nextTopic(): Topic | null {
    for (const topic of this.#changed) {
      this.#changed.delete(topic);
      this.#changedBytes -= bytesOf(topic.kind, topic.name);
      return topic;
    }
    const topic = this.#unsent?.next().value ?? null;
    if (topic === null) this.#unsent = null;
    return topic;
  }

  /** `isReceipt` is false if the peer does not know the stream. */
  receive({ nonce, stream, sequence }: Head, isReceipt: boolean): void {
    const { inFlight } = this;
    const head = this.#head;
    if (inFlight === null || head?.nonce !== nonce) return;
    if (head.stream !== stream || head.sequence !== sequence) return;
    this.isSilent = false;
    if (!isReceipt) {
      this.restart();
      return;
    }
    this.inFlight = null;
    if (inFlight.isComplete) this.syncedRound = inFlight.round;
  }
}
