/** The steps that a change of members will take, what each survives, and whether it is refused. */
import { type Failure, failure } from '../../base/errors.ts';
import type { NodeId } from '../../base/units.ts';
import { majorityOf } from '../../core/raft/quorum.ts';
import { applyChange, type MemberChange } from '../../core/roster/change.ts';
import { isLoopbackAddress, lineOf, type MemberRecord } from '../../core/roster/record.ts';

export interface Situation {
  readonly voters: readonly number[];
  readonly reachable: readonly number[];
  /** The addresses that the planning node uses. Its flags may be newer than the record. */
  readonly addressOf?: (id: NodeId) => string | null;
}

export interface PlanStep {
  readonly text: string;
  readonly voters: readonly number[];
  /** How many more voters may fail. Negative: the majority is missing. */
  readonly survives: number;
}

export const survivesOf = ({ voters, reachable }: Situation): number =>
  voters.filter((id) => reachable.includes(id)).length - majorityOf(voters.length);

export const nodesText = (ids: readonly number[]): string =>
  ids.length === 1 ? `node ${ids[0]}` : `nodes ${ids.slice(0, -1).join(', ')} and ${ids.at(-1)}`;

/** Why these voters cannot decide. */
export function shortfallText({ voters, reachable }: Situation): string {
  if (voters.length === 0) return 'no other member has a vote yet';
  const missing = voters.filter((id) => !reachable.includes(id));
  const needed = `a majority of ${nodesText(voters)} is ${majorityOf(voters.length)}`;
  return `${needed}, but ${nodesText(missing)} would not be reachable`;
}

export function planChange(
  record: MemberRecord,
  change: MemberChange,
  now: Situation,
): readonly PlanStep[] | Failure {
  const next = applyChange(record, change, 0);
  if (typeof next === 'string') return failure('BAD_MEMBER_CHANGE', next);
  if (change.kind === 'move') return planMove(change.id, change.address, now);
  const added = next.members.filter(({ id }) => lineOf(record, id) === null).map(({ id }) => id);
  const hidden = added.length === 0 ? null : loopbackProblem(next, added);
  if (hidden !== null) return failure('BAD_MEMBER_CHANGE', hidden);
  const named = change.kind === 'add' ? change.members.map(({ id }) => id) : [];
  const wanted = next.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
  const promoted = named.filter((id) => wanted.includes(id) && !now.voters.includes(id));
  const demoted = now.voters.filter((id) => !wanted.includes(id as never));
  const gone = change.kind === 'remove' ? change.ids.filter((id) => lineOf(record, id)) : [];
  const reachable = [...now.reachable, ...promoted];
  const grown = { voters: [...now.voters, ...promoted].sort((a, b) => a - b), reachable };
  const last = { voters: grown.voters.filter((id) => !demoted.includes(id)), reachable };
  const isLosing = demoted.some((id) => lineOf(record, id)?.role === 'voter');
  if (isLosing && survivesOf(last) < 0) return failure('UNSAFE_CHANGE', shortfallText(last));
  return [
    ...stepFor(added, 'copy the data to', now),
    ...stepFor(promoted, 'give a vote to', grown),
    ...stepFor(demoted, 'take the vote of', last),
    ...stepFor(gone, 'drain and forget', last),
  ];
}

function stepFor(ids: readonly number[], verb: string, situation: Situation): PlanStep[] {
  if (ids.length === 0) return [];
  const { voters } = situation;
  return [{ text: `${verb} ${nodesText(ids)}`, voters, survives: survivesOf(situation) }];
}

/** A lone voter has no peer that could lose it, and a node that is there already needs no restart. */
function planMove(id: NodeId, address: string, now: Situation): readonly PlanStep[] | Failure {
  const { voters } = now;
  const others = now.reachable.filter((other) => other !== id);
  const staysUp = voters.length === 1 || now.addressOf?.(id) === address;
  const away = { voters, reachable: staysUp ? now.reachable : others };
  if (survivesOf(away) < 0) {
    return failure('UNSAFE_CHANGE', `while it moves, ${shortfallText(away)}`);
  }
  const back = { voters, reachable: [...others, id] };
  return [
    { text: `wait for node ${id} at ${address}`, voters, survives: survivesOf(away) },
    { text: `go on with node ${id} there`, voters, survives: survivesOf(back) },
  ];
}

function loopbackProblem({ members }: MemberRecord, added: readonly number[]): string | null {
  const remote = members.find(({ address }) => !isLoopbackAddress(address));
  const local = members.find(({ address }) => isLoopbackAddress(address));
  if (remote === undefined || local === undefined) return null;
  const cause = `node ${remote.id} at ${remote.address} cannot reach node ${local.id} at ${local.address}`;
  if (added.includes(local.id)) return `${cause}; give an address that all members reach`;
  const restart = `restart node ${local.id} with --listen and --advertise`;
  return `${cause}; ${restart}, and move it if this error stays`;
}
