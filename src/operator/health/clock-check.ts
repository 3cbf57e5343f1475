/**
 * How this node's wall clock compares with the median of the voters' clocks. A follower learns
 * that from its leader's appends. A leader gets none, so its own readings are compared here.
 */
import { NOBODY } from '../../base/units.ts';
import type { RaftState } from '../../core/raft/state.ts';
import { clusterTime } from '../../core/raft/time.ts';
import type { NodeFacts } from '../../runtime/node-facts.ts';

type Facts = NodeFacts<'groups' | 'now' | 'wall'>;

export interface ClockFinding {
  /** Null: there is nothing to compare with. */
  readonly isSkewed: boolean | null;
  readonly detail: string;
}

const NEAR: ClockFinding = { isSkewed: false, detail: "near the voters' median" };
const UNKNOWN: ClockFinding = { isSkewed: null, detail: 'not compared: no other clock is known' };
const FAR: ClockFinding = {
  isSkewed: true,
  detail:
    "CLOCK_SKEW: this node's clock is far from the median of the voters' clocks; it does not campaign",
};

export function checkClock(node: Facts): ClockFinding {
  const findings = node.groups.map(({ raft }) => checkGroup(node, raft));
  const finding =
    findings.find(({ isSkewed }) => isSkewed) ?? (findings.includes(NEAR) ? NEAR : UNKNOWN);
  const offsetMs = Math.max(0, ...node.groups.map(({ store }) => store.clockOffset));
  if (offsetMs === 0) return finding;
  const corrected = `the clocks were set back by ${Math.round(offsetMs / 1000)} s, and keys expire as usual`;
  return { isSkewed: finding.isSkewed, detail: `${finding.detail}; ${corrected}` };
}

function checkGroup({ wall, now }: Facts, raft: RaftState): ClockFinding {
  const { leading } = raft;
  if (leading === null) {
    if (raft.isClockSkewed) return FAR;
    return raft.leader === NOBODY ? UNKNOWN : NEAR;
  }
  const median = clusterTime(raft, leading, wall, now);
  if (median === 0 || leading.progress.length === 1) return UNKNOWN;
  const skewMs = Math.abs(wall - median);
  if (skewMs <= raft.config.clockSkewMsMax) return NEAR;
  const skew = `${Math.round(skewMs / 1000)} s ${wall > median ? 'ahead of' : 'behind'}`;
  return {
    isSkewed: true,
    detail:
      `CLOCK_SKEW: this leader's clock is ${skew} the median of the voters' clocks; ` +
      'repair time synchronisation',
  };
}
