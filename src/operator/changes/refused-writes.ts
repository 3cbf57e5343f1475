/** Logs when a node begins to refuse writes, and when it has stopped. */

import type { LogSpaceView } from '../../node/storage/view.ts';
import { replayTest } from '../../runtime/catalog.ts';
import { ConditionLog } from '../../runtime/log/conditions.ts';
import type { DaemonLog } from '../../runtime/log/log.ts';
import type { NodeFacts } from '../../runtime/node-facts.ts';
import { type Refusal, refusalsOf } from '../health/refusals.ts';

type Facts = LogSpaceView & NodeFacts<'pausedJob'>;

const LOOK_EVERY_MS = 1000;
/** A burst of OVERLOADED is ordinary back-pressure. It counts once this many looks in a row have seen it. */
const OVERLOADED_LOOKS = 10;
/** A group without a quorum never ends its replay, and must not hide the refusals of the others. */
const REPLAY_MS_MAX = 60_000;
const OVERLOADED = 'OVERLOADED: this node keeps refusing requests, because its queues are full';

const END_TEXTS: Readonly<Record<Refusal['reason'] | 'overloaded', string>> = {
  quota: 'the quota has room for writes again',
  disk: 'the disks have space for writes again',
  memory: 'the nodes have memory for writes again',
  restoring: 'the cluster no longer waits for a restore',
  following: 'the cluster no longer follows a source',
  sealed: 'the cluster is no longer sealed',
  overloaded: 'the node is no longer overloaded',
};

export class RefusalWatch {
  readonly #node: Facts;
  readonly #log: ConditionLog;
  /** When `look` is due. The daemon tests it, which spares each turn a call. */
  lookAt = 0;
  #overloaded = 0;
  #overloadedLooks = 0;
  /** After a start, a store shows the past until it has applied its log, which may end a refusal. */
  readonly #hasReplayed: () => boolean;
  #firstLookAt: number | null = null;

  constructor(node: Facts, log: DaemonLog) {
    this.#node = node;
    this.#hasReplayed = replayTest(node);
    this.#log = new ConditionLog(log);
  }

  /** For the health pages. */
  get warnings(): string[] {
    return this.#reasons('now').map(({ text }) => text);
  }

  look(now: number): void {
    const { phase, pausedJob, counters } = this.#node;
    // The catalog must not be read in the middle of an entry.
    if (phase !== 'serving' || pausedJob !== null) return;
    this.lookAt = now + LOOK_EVERY_MS;
    this.#overloadedLooks = counters.overloaded > this.#overloaded ? this.#overloadedLooks + 1 : 0;
    this.#overloaded = counters.overloaded;
    this.#firstLookAt ??= now;
    const isReplaying = now - this.#firstLookAt < REPLAY_MS_MAX && !this.#hasReplayed();
    const conditions = this.#reasons('recent')
      .filter(({ reason }) => !isReplaying || reason === 'disk' || reason === 'overloaded')
      .map(({ reason, text }) => {
        return { event: 'writes.refused', reason, text, endText: END_TEXTS[reason] };
      });
    this.#log.update(conditions, now);
  }

  #reasons(span: 'now' | 'recent') {
    const overload = { reason: 'overloaded', text: OVERLOADED } as const;
    const isOverloaded = this.#overloadedLooks >= OVERLOADED_LOOKS;
    return [...refusalsOf(this.#node, span), ...(isOverloaded ? [overload] : [])];
  }
}
