/** The steps of a change of members in a cluster of several groups: one for each move. */
import type { Failure } from '../../base/errors.ts';
import { withMove } from '../../core/placement/planner.ts';
import { applyChange, type MemberChange } from '../../core/roster/change.ts';
import { lineOf, type MemberRecord } from '../../core/roster/record.ts';
import { plannedVoters, replicaShortage } from '../../node/membership/changes.ts';
import { plannedMoves } from '../../node/membership/hosts.ts';
import {
  nodesText,
  type PlanStep,
  planChange,
  type Situation,
  survivesOf,
} from '../../node/membership/plan.ts';
import type { HostsView } from '../../node/membership/view.ts';
import { moveText } from './texts.ts';

/** `now` is about group 0. A step names its group's voters after it, and what all groups survive. */
export function planWithMoves(
  node: HostsView,
  record: MemberRecord,
  change: MemberChange,
  now: Situation,
): readonly PlanStep[] | Failure {
  const voters = plannedVoters(node, record, change) ?? now.voters;
  const steps = planChange(record, change, { ...now, voters });
  const next = applyChange(record, change, 0);
  const placement = node.placement.record;
  if ('code' in steps || typeof next === 'string' || placement === null || change.kind === 'move') {
    return steps;
  }
  const shortage = replicaShortage(node, record, change);
  if (shortage !== null) return shortage;
  const added = next.members.filter(({ id }) => lineOf(record, id) === null).map(({ id }) => id);
  const gone = change.kind === 'remove' ? change.ids.filter((id) => lineOf(record, id)) : [];
  const reachable = [...now.reachable, ...added];
  let { homes } = placement;
  const stepOf = (text: string, group: number): PlanStep => {
    const survives = Math.min(...homes.map((voters) => survivesOf({ voters, reachable })));
    return { text, voters: homes[group]!, survives };
  };
  const plan = added.length === 0 ? [] : [stepOf(`copy the catalog to ${nodesText(added)}`, 0)];
  for (const move of plannedMoves(node, next)!.moves) {
    homes = withMove(homes, move);
    plan.push(stepOf(moveText(move), move.group));
  }
  return gone.length === 0 ? plan : [...plan, stepOf(`drain and forget ${nodesText(gone)}`, 0)];
}
