/**
 * Checks whether the members of a calm world agree, and names the violated property if not.
 *
 * Every running member must see every other running member as alive, at its current incarnation and
 * address. None may see a member that is down as alive or suspect.
 */
import type { CheckerName } from '../../src/base/assert.ts';
import { isLive } from '../../src/core/swim/state.ts';
import type { SwimMember } from './member.ts';

export interface Disagreement {
  readonly checker: CheckerName;
  readonly text: string;
}

/** The first disagreement in the order of ids, or null. */
export function findDisagreement(members: readonly SwimMember[]): Disagreement | null {
  const observers = members.filter((member) => member.isUp());
  for (const observer of observers) {
    for (const subject of members) {
      if (subject === observer) continue;
      const found = disagreementAbout(observer, subject);
      if (found !== null) return found;
    }
  }
  return null;
}

function disagreementAbout(observer: SwimMember, subject: SwimMember): Disagreement | null {
  const view = textOf(observer, subject);
  if (!subject.isUp()) {
    if (!seesLive(observer, subject)) return null;
    const text = `${observer.id} sees ${subject.id} as ${view}, though it is down`;
    return { checker: 'swim-completeness', text };
  }
  const wanted = `alive@${subject.state.incarnation} at ${subject.address}`;
  if (view === wanted) return null;
  const text = `${observer.id} sees ${subject.id} as ${view}, though it is ${wanted}`;
  // If neither sees the other as live, they lost contact. Otherwise one view is inaccurate.
  const lost = !seesLive(observer, subject) && !seesLive(subject, observer);
  return { checker: lost ? 'liveness' : 'swim-accuracy', text };
}

function seesLive(observer: SwimMember, subject: SwimMember): boolean {
  const held = observer.state.members.get(subject.id);
  return held !== undefined && isLive(held.state);
}

function textOf(observer: SwimMember, subject: SwimMember): string {
  const held = observer.state.members.get(subject.id);
  if (held === undefined) return 'unknown';
  return `${held.state}@${held.incarnation} at ${held.address}`;
}

/** The running members whose view of `subject` is not one of `states`. */
export function disagreeingMembers(
  members: readonly SwimMember[],
  subject: SwimMember,
  states: readonly string[],
): SwimMember[] {
  return members.filter((observer) => {
    if (observer === subject || !observer.isUp()) return false;
    const held = observer.state.members.get(subject.id);
    return !states.includes(held?.state ?? 'forgotten');
  });
}
