/**
 * state-machine-safety: no single clock can move log time ahead.
 *
 * A timestamp is a median of the voters' clocks, so at least two clocks have reached it, unless
 * there is only one voter. A leader may still use an old reading of a silent node. So each clock
 * counts with its largest lead over simulated time.
 *
 * Log time may be ahead of that by an offset, once a leader has proposed one.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { previousStamp } from '../../../src/core/raft/time.ts';
import type { Configuration } from '../../../src/core/types.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

const hasOneVoter = ({ voters, outgoing }: Configuration): boolean =>
  new Set([...voters, ...outgoing].map(({ id }) => id)).size === 1;

/** Allows for message delay and clock drift. */
const SLACK_MS = 2_000;

export class LogTimeCheck {
  readonly #aheadMs = new Map<NodeId, number>();
  /** The latest checked timestamp of each group. */
  readonly #stamps = new Map<number, number>();
  /** The largest offset of each group. */
  readonly #offsets = new Map<number, number>();

  /** Records how far the wall clock of `node` is ahead of simulated time. */
  recordClock(node: NodeId, wallMs: number, worldMs: number): void {
    const aheadMs = wallMs - worldMs;
    if (aheadMs > (this.#aheadMs.get(node) ?? Number.NEGATIVE_INFINITY)) {
      this.#aheadMs.set(node, aheadMs);
    }
  }

  afterTurn({ groups, config }: NodeState, worldMs: number): void {
    for (const { id, raft, logClock } of groups) {
      if (raft.leading === null) continue;
      const offset = Math.max(logClock.offset, this.#offsets.get(id) ?? 0);
      this.#offsets.set(id, offset);
      const stamp = previousStamp(raft);
      if (stamp <= (this.#stamps.get(id) ?? 0)) continue;
      this.#stamps.set(id, stamp);
      const aheadMs = stamp - worldMs;
      const isSole = raft.configurations.some(({ configuration }) => hasOneVoter(configuration));
      if (isSole || aheadMs <= this.#secondMs() + offset + SLACK_MS) continue;
      const clocks = [...this.#aheadMs.values()].sort((left, right) => left - right);
      violate(
        'state-machine-safety',
        `node ${config.id} stamps ${aheadMs} ms ahead, where clocks were ${clocks.join(', ')} ahead`,
      );
    }
  }

  /** The second largest lead of any clock. */
  #secondMs(): number {
    let first = Number.NEGATIVE_INFINITY;
    let second = Number.NEGATIVE_INFINITY;
    for (const aheadMs of this.#aheadMs.values()) {
      if (aheadMs > first) {
        second = first;
        first = aheadMs;
      } else if (aheadMs > second) second = aheadMs;
    }
    return second;
  }
}
