/** The start of directed tests in which a follower with a state of its own needs a snapshot. */
import { nodeId } from '../../src/base/units.ts';
import { SNAPSHOT_SIZES } from '../../src/core/snapshots/state.ts';
import type { Group, Incoming } from '../../src/node/group.ts';
import { type Knobs, startScenario } from './directed.ts';
import type { Scenario } from './scenario.ts';

/** Freeing and loading take several turns each. */
export const FREEING: Knobs = {
  oldStateBytesMax: 0,
  reclaimRecords: 1,
  trailingEntries: 0,
  snapshotSizes: { ...SNAPSHOT_SIZES, readBytesMax: 65_536 },
};
export const KEYS = 300;
/** Their records belong to different size classes. */
export const OLD = 'o'.repeat(1000);
export const NEW = 'n'.repeat(900);

export class FarBehind {
  readonly scenario: Scenario;
  readonly leader: number;
  readonly late: number;

  /** All nodes have `OLD` in every key. `late` has them in a snapshot, and `logged` only in its log. */
  constructor(knobs: Knobs = {}) {
    const scenario = startScenario(3, { ...FREEING, ...knobs }, { clients: 0 });
    this.scenario = scenario;
    scenario.converge();
    this.leader = scenario.awaitLeader();
    this.late = scenario.follower();
    this.write(OLD);
    scenario.converge();
    this.snapshot(this.late);
    scenario.request((client) => client.put('logged', 'v'));
    scenario.converge();
  }

  get group(): Group {
    return this.scenario.replica(this.late)!;
  }

  write(value: string): void {
    this.scenario.request((client) => {
      for (let n = 0; n < KEYS; n++) client.put(`k${n}`, value);
    });
  }

  snapshot(id: number): void {
    const { scenario } = this;
    const { appliedIndex } = scenario.replica(id)!.store;
    scenario.snapshot(id);
    scenario.until(() => scenario.snapshotIndex(id) >= appliedIndex);
  }

  /** `late` misses `NEW` and what `meanwhile` does. Only the leader compacts its log. */
  fallBehind(meanwhile = (): void => {}): void {
    const rule = this.scenario.world.net.drop(({ target }) => target === this.late);
    this.write(NEW);
    meanwhile();
    this.snapshot(this.leader);
    this.scenario.release(rule);
  }

  /** Calls `isDone` after each turn of `late`, and waits until it has returned true. */
  afterTurns(isDone: () => boolean): void {
    const process = this.scenario.world.process(nodeId(this.late));
    const { afterTurn } = process;
    let hasEnded = false;
    process.afterTurn = () => {
      afterTurn?.();
      hasEnded ||= isDone();
    };
    this.scenario.until(() => hasEnded, { stepUs: 20 });
    process.afterTurn = afterTurn;
  }

  reach(stage: Incoming['stage']): void {
    this.afterTurns(() => this.group.install.incoming?.stage === stage);
  }
}

/** From now on, each operation on a file of the node takes the time that its name's ending has here. */
export function slowFiles(scenario: Scenario, id: number, ms: Record<string, number>): void {
  const disk = scenario.world.disk(nodeId(id));
  const { knobs } = disk.options;
  knobs.queueDepth = 16;
  knobs.latency = { min: 100, spread: 0, max: 100 };
  knobs.syncLatency = knobs.latency;
  const submit = disk.submit.bind(disk);
  disk.submit = (ticket, operation) => {
    const ending = 'file' in operation ? operation.file.split('.').at(-1)! : '';
    disk.slow(10_000 * (ms[ending] ?? 0.1));
    submit(ticket, operation);
  };
}
