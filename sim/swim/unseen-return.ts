/**
 * A member crashes, restarts and crashes again. One observer sees the first death and is
 * partitioned for the rest. Afterwards all members must record the second death. If one kept the
 * first, an old alive message from in between could revive the dead member.
 */
import { assert } from '../../src/base/assert.ts';
import { disagreeingMembers } from './agreement.ts';
import type { SwimMember } from './member.ts';
import { convergencePeriods } from './plan.ts';
import { agree, runWhile, type ScenarioOptions } from './scenario-steps.ts';

const MEMBERS_MAX = 8;
/** The scenario is slow, so only some runs include it. */
const PERMILLE = 300;

export function returnUnseen(options: ScenarioOptions): void {
  const { members, network, plan, restart, stream, say } = options;
  if (!stream.permille(PERMILLE) || plan.members > MEMBERS_MAX) return;
  const [victim, absent, ...others] = stream.shuffle(members.filter((member) => member.isUp()));
  if (victim === undefined || absent === undefined || others.length === 0) return;
  const periods = convergencePeriods(plan);
  const down = ['dead', 'forgotten'];
  say(`${victim.id} will crash twice, and ${absent.id} will miss its restart`);
  victim.stop();
  runWhile(options, periods, () => disagreeingMembers(members, victim, down).length > 0);
  for (const { id } of members) {
    if (id === absent.id) continue;
    network.cut('cut', id, absent.id);
    network.cut('cut', absent.id, id);
  }
  restart(victim, false);
  runWhile(options, periods, () => disagreeingMembers(others, victim, ['alive']).length > 0);
  victim.stop();
  runWhile(options, periods, () => disagreeingMembers(others, victim, down).length > 0);
  for (const { id } of members) {
    if (id === absent.id) continue;
    network.heal('cut', id, absent.id);
    network.heal('cut', absent.id, id);
  }
  agree(options, periods);
  runWhile(options, periods, () => deathsOf(members, victim).size > 1);
  const deaths = [...deathsOf(members, victim)];
  const text = `some see ${victim.id} as dead at ${deaths.join(', others at ')}`;
  assert(deaths.length <= 1, 'swim-incarnation', text);
  restart(victim, false);
  agree(options, periods);
}

/** The incarnations at which members see `victim` as dead. Skips members that forgot it. */
function deathsOf(members: readonly SwimMember[], victim: SwimMember): ReadonlySet<number> {
  const held = members
    .filter((member) => member !== victim && member.isUp())
    .flatMap((member) => member.state.members.get(victim.id) ?? []);
  return new Set(held.map(({ incarnation }) => incarnation));
}
