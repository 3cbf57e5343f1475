/**
 * Reports a long start or catch-up, in the log and on the health pages.
 *
 * 1. Work that ends within two seconds is not reported.
 * 2. After that the log gets a line when the step changes, one every five seconds, and one at the end.
 * 3. Under load some entries are always unapplied. A replica is behind only while it lacks entries
 *    that were already committed at the previous look.
 */
import { NOBODY } from '../../base/units.ts';
import type { Group } from '../../node/group.ts';
import type { DaemonLog } from '../../runtime/log/log.ts';
import type { StepFacts } from '../facts.ts';
import { mergeSteps, type Step, snapshotStep, startSteps, stepText } from '../health/steps.ts';

const QUIET_MS = 2000;
const LINE_EVERY_MS = 5000;

interface Backlog {
  /** The applied index when the replica fell behind. */
  readonly from: number;
  /** The highest index that was known to be committed at the last look, and at the one before. */
  readonly committed: number;
  readonly overdue: number;
}

export class ProgressLog {
  readonly #node: StepFacts;
  readonly #log: Pick<DaemonLog, 'info'>;
  /** A replica has none while it gets a snapshot. */
  readonly #backlogs = new WeakMap<Group, Backlog>();
  /** When the work began. Null: there is none. */
  #since: number | null = null;
  /** The last lines about this work. Null: it has not been reported. */
  #reported: { readonly names: string; readonly at: number } | null = null;

  constructor(node: StepFacts, log: Pick<DaemonLog, 'info'>) {
    this.#node = node;
    this.#log = log;
  }

  /** One line for each step, with the figures of this moment. */
  get notes(): string[] {
    if (this.#reported === null) return [];
    return this.#steps().map((step) => `progress: ${this.#textOf(step)}`);
  }

  /** Call it about once a second. */
  look(now: number): void {
    const { phase, groups } = this.#node;
    for (const group of groups) this.#noteBacklog(group);
    const steps = this.#steps();
    if (steps.length === 0 && phase === 'serving') {
      // Without a leader, a replica cannot know how much it lacks.
      if (this.#reported === null || groups.every(isLed)) this.#end(now);
      return;
    }
    this.#since ??= now;
    if (steps.length > 0 && now - this.#since >= QUIET_MS) this.#report(steps, now);
  }

  #report(steps: readonly Step[], now: number): void {
    const names = steps.map(({ step }) => step).join();
    if (names === this.#reported?.names && now - this.#reported.at < LINE_EVERY_MS) return;
    this.#reported = { names, at: now };
    for (const step of steps) {
      this.#log.info({ component: 'node', event: 'node.progress', ...step }, this.#textOf(step));
    }
  }

  #end(now: number): void {
    if (this.#reported !== null) {
      const seconds = Math.round((now - this.#since!) / 1000);
      const line = { component: 'node', event: 'node.caught-up', seconds } as const;
      this.#log.info(line, `the node has caught up after ${seconds} s`);
    }
    this.#since = null;
    this.#reported = null;
  }

  #noteBacklog(group: Group): void {
    if (!isLed(group) || group.files.receiving !== null) {
      this.#backlogs.delete(group);
      return;
    }
    const { appliedIndex } = group.store;
    const committed = committedIndex(group);
    const last = this.#backlogs.get(group) ?? { from: group.raft.snapshotIndex, committed };
    const from = appliedIndex < last.committed ? Math.min(last.from, appliedIndex) : appliedIndex;
    this.#backlogs.set(group, { from, committed, overdue: last.committed });
  }

  #steps(): Step[] {
    const node = this.#node;
    if (node.phase !== 'serving') return mergeSteps(startSteps(node));
    return mergeSteps(node.groups.flatMap((it) => snapshotStep(it) ?? this.#applyStep(it) ?? []));
  }

  #applyStep(group: Group): Step | null {
    const { id, store, raft } = group;
    const committed = committedIndex(group);
    const { from = raft.snapshotIndex, overdue = committed } = this.#backlogs.get(group) ?? {};
    if (!isLed(group) || store.appliedIndex >= Math.min(overdue, committed)) return null;
    const done = Math.max(0, store.appliedIndex - from);
    return { step: 'apply-log', groups: [id], done, total: done + committed - store.appliedIndex };
  }

  #textOf(step: Step): string {
    return stepText(step, this.#node.routes.length > 1);
  }
}

/** Whether the replica has a state, and a leader that tells it what to apply. */
const isLed = ({ raft, rebuild }: Group): boolean => rebuild === null && raft.leader !== NOBODY;

/** A new leader's commit index is too low until its first entry is committed. */
const committedIndex = ({ raft, freshness }: Group): number =>
  Math.max(raft.commitIndex, raft.leading?.noopIndex ?? freshness.leaderCommitIndex);
