/**
 * How this node's wall clock compares with the median of the voters' clocks. A follower learns
 * that from its leader's appends. A leader gets none, so its own readings are compared here.
 */
import { NOBODY } from '../../base/units.ts';
import { SINCE } from '../../core/capabilities.ts';
import { hasCapability } from '../../core/engine/databases.ts';
import type { RaftState } from '../../core/raft/state.ts';
import { clusterTime, previousStamp } from '../../core/raft/time.ts';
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

/** Says that log time is ahead of the clocks, which were set back. Null: it is not. */
export function clockJump({ groups, wall, now }: Facts): string | null {
  let aheadMs = 0;
  for (const { raft, store } of groups) {
    // From this level on the leader corrects it at once.
    if (hasCapability(store, SINCE.clockOffset)) continue;
    const median = raft.leading === null ? 0 : clusterTime(raft, raft.leading, wall, now);
    // A follower's own clock stands for the median if it has found the two to agree.
    if (median === 0 && (raft.leader === NOBODY || raft.isClockSkewed)) continue;
    const ms = previousStamp(raft) - (median === 0 ? wall : median);
    if (ms > 2 * raft.config.clockSkewMsMax) aheadMs = Math.max(aheadMs, ms);
  }
  if (aheadMs === 0) return null;
  const seconds = Math.round(aheadMs / 1000);
  return (
    `CLOCK_SKEW: the clocks were set back, and log time is ${seconds} s ahead of them. Until they ` +
    'reach it, no key expires, and a key with an earlier absolute expiry is not stored. ' +
    'Upgrade every node, then run kv config set feature-level 4'
  );
}

export function checkClock(node: Facts): ClockFinding {
  const jump = clockJump(node);
  if (jump !== null) return { isSkewed: true, detail: jump };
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
