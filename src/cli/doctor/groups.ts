/** Judges the placement of a cluster's groups. */
import { listText } from '../../runtime/groups/texts.ts';
import { troublesOf } from '../../runtime/groups/troubles.ts';
import type { GroupsView } from '../../runtime/groups/types.ts';
import type { Diagnosis } from './findings.ts';

/** With fewer, the loss of one node stops the groups that it holds. */
const REPLICAS_MIN = 3;

export function judgeGroups(to: Diagnosis, view: GroupsView | null): void {
  if (view === null) return;
  if (view.healing === 'off') {
    to.note('groups', null, 'one group, on every node');
    return;
  }
  const before = to.findings.length;
  for (const { code, detail } of troublesOf(view)) to.find(code, null, detail);
  if (view.healing === 'paused' && !to.findings.some(({ code }) => code === 'HEALING_STOPPED')) {
    to.find('HEALING_PAUSED', null, 'a node that dies would keep its replicas');
  }
  if (view.replicas < REPLICAS_MIN && view.nodes.length >= REPLICAS_MIN) {
    to.find('FEW_REPLICAS', null, `replicas is ${view.replicas}, so a group survives no failure`);
  }
  const bare = view.nodes.filter(({ zone }) => zone === null).map(({ id }) => id);
  if (bare.length > 0 && bare.length < view.nodes.length) {
    to.find('ZONE_MISSING', null, `no zone is set on ${listText('node', bare)}, but on the others`);
  }
  if (to.findings.length > before) return;
  const { groups, replicas, nodes } = view;
  to.note(
    'groups',
    null,
    `${groups.length} groups of ${replicas} replicas on ${nodes.length} nodes`,
  );
}
