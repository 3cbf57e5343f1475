/**
 * The event loop of a simulated world. It owns virtual time and the order of events.
 *
 * 1. Time is in whole microseconds and advances only from one event to the next.
 * 2. Events run in the total order (time, sequence). The sequence is the scheduling order.
 * 3. Events are never cancelled. An event that can become stale captures an epoch and checks it.
 * 4. The rolling digest includes every event and the values passed to `note` while it ran.
 */
import { assert } from '../../src/base/assert.ts';
import { Heap } from '../../src/base/heap.ts';
import { Digest, type EventKind, type TraceRecorder } from './trace.ts';

interface ScheduledEvent {
  readonly timeUs: number;
  readonly sequence: number;
  readonly kind: EventKind;
  readonly node: number;
  readonly run: () => void;
}

const inOrder = (left: ScheduledEvent, right: ScheduledEvent): number =>
  left.timeUs - right.timeUs || left.sequence - right.sequence;

export class Scheduler {
  private readonly heap = new Heap<ScheduledEvent>(inOrder);
  private readonly digest = new Digest();
  private time = 0;
  private nextSequence = 0;
  private ran = 0;
  private isStopped = false;
  /** Records every event, if set. */
  recorder: TraceRecorder | null = null;
  /** Called before each event. Used for breakpoints and online checks. */
  beforeEvent: ((event: number, kind: EventKind, node: number) => void) | null = null;
  /** Called after each event, to check invariants between events. */
  afterEvent: ((event: number, kind: EventKind, node: number) => void) | null = null;
  /** `watchedStack` captures the stack that schedules the event with this sequence. */
  watchedSequence = -1;
  watchedStack: string | null = null;

  nowUs(): number {
    return this.time;
  }

  /** How many events have run. */
  events(): number {
    return this.ran;
  }

  waiting(): number {
    return this.heap.size;
  }

  digestHex(): string {
    return this.digest.hex();
  }

  /** Runs `run` at `timeUs`, or now if that has passed. `node` is 0 for a global event. */
  at(timeUs: number, kind: EventKind, node: number, run: () => void): void {
    assert(Number.isSafeInteger(timeUs), 'internal', 'an event needs a whole, finite time');
    if (this.nextSequence === this.watchedSequence) this.watchedStack = new Error('').stack ?? '';
    this.heap.push({
      timeUs: Math.max(timeUs, this.time),
      sequence: this.nextSequence++,
      kind,
      node,
      run,
    });
  }

  after(delayUs: number, kind: EventKind, node: number, run: () => void): void {
    this.at(this.time + delayUs, kind, node, run);
  }

  /** Adds a 32-bit word to the digest, such as a decision, a fingerprint or a random draw. */
  note(word: number): void {
    this.digest.add(word);
  }

  /** Runs the next event; false when there is none. */
  step(): boolean {
    const event = this.heap.pop();
    if (event === null) return false;
    this.time = event.timeUs;
    this.digest.addWide(event.timeUs);
    this.digest.add(event.kind.code ^ Math.imul(event.node, 0x9e37_79b1));
    this.beforeEvent?.(this.ran, event.kind, event.node);
    event.run();
    this.recorder?.record({
      sequence: event.sequence,
      timeUs: event.timeUs,
      kind: event.kind,
      node: event.node,
      digest: this.digest.word(),
    });
    const position = this.ran++;
    this.afterEvent?.(position, event.kind, event.node);
    return true;
  }

  /** Runs all events up to and including `timeUs`, then sets the time to it, unless stopped. */
  runUntil(timeUs: number): void {
    this.isStopped = false;
    while (!this.isStopped) {
      const next = this.heap.peek();
      if (next === null || next.timeUs > timeUs) break;
      this.step();
    }
    if (!this.isStopped) this.time = Math.max(this.time, timeUs);
  }

  /** Runs until the queue is empty, `isWanted` returns false, or `eventsMax` events have run. */
  runWhile(isWanted: () => boolean, eventsMax: number): void {
    this.isStopped = false;
    for (let count = 0; count < eventsMax && !this.isStopped && isWanted(); count++) {
      if (!this.step()) return;
    }
  }

  /** Makes `runUntil` or `runWhile` return after the running event. */
  stop(): void {
    this.isStopped = true;
  }
}
