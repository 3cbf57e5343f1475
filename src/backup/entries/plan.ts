/** Makes the plan of a restore leave entries out. */
import { groupsOf, type Plan, runsOf, stateIn } from '../timeline.ts';
import { type Omissions, refusal } from './omissions.ts';

/** A snapshot from after a named entry has that entry's effects, so the plan keeps only older ones. */
export function planWithout(plan: Plan, omissions: Omissions): Plan {
  const { archive } = plan;
  const lastIndexOf = (group: number): number => {
    const ends = [...runsOf(archive, group), ...archive.fulls.map((it) => stateIn(it, group))];
    return Math.max(0, ...ends.map(({ index }) => index));
  };
  omissions.demandWithin(groupsOf(archive).map(lastIndexOf));
  const groups = plan.groups.map((own) => {
    const { group } = own;
    const index = omissions.firstIn(group);
    const bases = own.bases.filter((base) => stateIn(base, group).index < index);
    if (bases.length > 0) return { ...own, bases };
    const { path, manifest } = own.bases.at(-1)!;
    const cause =
      manifest.origin === 'recover'
        ? `${path} has no log. Give the flag only to \`kv recover\`, which wrote that file`
        : `${path} already has its effects. Name a time with --at that an older backup and its log reach`;
    throw refusal({ group, index, request: null }, cause);
  });
  return { ...plan, archive: { ...archive, omissions }, groups };
}
