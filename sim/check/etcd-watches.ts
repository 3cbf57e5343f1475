/**
 * Judges what one watcher of etcd's API gets, across its connections, by the reference's history.
 *
 * 1. A response has exactly the events from the watcher's next revision through that of its last
 *    event. So none is skipped or repeated, and no revision is split.
 * 2. Progress passes no event, and is never behind the watcher.
 * 3. Only a compaction beyond its next revision cancels it.
 * 4. If it starts at the compacted revision, that revision's events lack their previous values.
 */
import type { Draft, Message } from '../../src/core/protocol/grpc/messages.ts';
import { encodeMessage } from '../../src/core/protocol/grpc/objects.ts';
import { violate } from './online/violate.ts';
import { isIn, type Range, text } from './reference/etcd/history.ts';
import type { ReferenceEtcd } from './reference/etcd/store.ts';

export interface WatchScope extends Range {
  readonly prevKv: boolean;
  /** The types of events that it leaves out. */
  readonly filters: readonly number[];
}

export class EtcdWatchCheck {
  readonly scope: WatchScope;
  /** The first revision that it has not had. 0: it starts at the present. */
  next: number;
  readonly #reference: ReferenceEtcd;

  constructor(reference: ReferenceEtcd, scope: WatchScope, start: number) {
    this.#reference = reference;
    this.scope = scope;
    this.next = start;
  }

  get isCurrent(): boolean {
    return this.#eventsThrough(this.#reference.history.revision).length === 0;
  }

  /** `written`: the newest revision in a reply to a write on its connection, when it was asked for. */
  created(revision: number, written: number): void {
    if (revision < written)
      violate('watch', `a watch starts at ${revision}, after a write at ${written}`);
    this.next ||= revision + 1;
  }

  events(events: readonly Message<'Event'>[]): void {
    const last = events.at(-1)!.kv!.modRevision;
    // Rule 4.
    const isBare =
      this.next <= this.#reference.compacted &&
      events.every(({ kv, prevKv }) => kv!.modRevision > this.next || prevKv === null);
    const [actual, expected] = [events, this.#eventsThrough(last, isBare)].map((list) =>
      text(encodeMessage('WatchResponse', { events: list })),
    );
    if (actual !== expected)
      violate('watch', `the events of revisions ${this.next} to ${last} are wrong`);
    this.next = last + 1;
  }

  progress(revision: number): void {
    const isPossible = revision >= this.next - 1 && revision <= this.#reference.history.revision;
    if (!isPossible || this.#eventsThrough(revision).length > 0) {
      violate(
        'watch',
        `a watcher that needs revision ${this.next} is told the progress ${revision}`,
      );
    }
    this.next = revision + 1;
  }

  compacted(revision: number): void {
    if (revision <= this.next || revision > this.#reference.compacted) {
      violate(
        'watch',
        `a watcher that needs revision ${this.next} is told of a compaction at ${revision}`,
      );
    }
    this.next = revision;
  }

  #eventsThrough(revision: number, isBare = false): Draft<'Event'>[] {
    const { scope } = this;
    const changes = this.#reference.history.revisions.slice(this.next, revision + 1).flat();
    return changes
      .filter(
        ({ kv }) => isIn(text(kv.key), scope) && !scope.filters.includes(Number(kv.version === 0)),
      )
      .map(({ kv, previous }) => ({
        type: Number(kv.version === 0),
        kv,
        prevKv:
          scope.prevKv && kv.version !== 1 && !(isBare && kv.modRevision === this.next)
            ? previous!.kv
            : null,
      }));
  }
}
