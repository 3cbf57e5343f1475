/**
 * Replaces members with new ids until tombstones fill the tables. A table must then evict its
 * oldest tombstone to accept a live member.
 */
import { disagreeingMembers } from './agreement.ts';
import { detectionPeriods } from './plan.ts';
import { agree, returnPeriods, runWhile, type ScenarioOptions } from './scenario-steps.ts';

/** Larger worlds take long and add no coverage. */
const MEMBERS_MAX = 12;

export function replaceSome(options: ScenarioOptions): void {
  const { members, plan, stream, restart, addMember } = options;
  if (plan.members > MEMBERS_MAX) return;
  // A table holds every member except its owner.
  const replaced = plan.knobs.membersMax - plan.members + 2;
  for (let nth = 0; nth < replaced; nth++) {
    // The first member stays, because it is in every address list.
    const leaver = stream.pick(members.slice(1).filter((member) => member.isUp()));
    options.say(`a new member replaces ${leaver.id}`);
    leaver.take({ kind: 'leave' });
    runWhile(options, detectionPeriods(plan), () => {
      return disagreeingMembers(members, leaver, ['left', 'forgotten']).length > 0;
    });
    leaver.stop();
    restart(addMember(), false);
    agree(options, returnPeriods({ ...plan, members: members.length }));
  }
}
