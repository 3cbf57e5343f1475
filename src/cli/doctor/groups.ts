/** Judges the placement of a cluster's groups. */
import { listText } from '../../operator/groups/texts.ts';
import { troublesOf } from '../../operator/groups/troubles.ts';
import type { GroupsView } from '../../operator/groups/types.ts';
import { sizeText } from '../../terminal/progress.ts';
import type { Diagnosis } from './findings.ts';

/** With fewer, the loss of one node stops the groups that it holds. */
const REPLICAS_MIN = 3;
/** A home group above this share of its quota is too full if the others are below the second. */
const [HOME_SHARE_HIGH, SPREAD_SHARE_LOW] = [0.5, 0.1];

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
  judgeHome(to, view);
  if (to.findings.length > before) return;
  const { groups, replicas, nodes, homeGroup } = view;
  const home = homeGroup === undefined ? '' : `; group ${homeGroup} is the home group`;
  to.note(
    'groups',
    null,
    `${groups.length} groups of ${replicas} replicas on ${nodes.length} nodes${home}`,
  );
}

/** A mistyped or missing spread prefix shows only in this way. */
function judgeHome(to: Diagnosis, { groups, homeGroup, quota }: GroupsView): void {
  const home = groups.find(({ id }) => id === homeGroup);
  if (home === undefined || home.bytes <= HOME_SHARE_HIGH * quota) return;
  const fullest = Math.max(...groups.filter((it) => it !== home).map(({ bytes }) => bytes));
  if (fullest >= SPREAD_SHARE_LOW * quota) return;
  const holds = `the home group holds ${sizeText(home.bytes)} of its ${sizeText(quota)}`;
  to.find('HOME_GROUP_CROWDED', null, `${holds}, and no other group over ${sizeText(fullest)}`);
}
