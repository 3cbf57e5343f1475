/** What `kv group` prints. */

import { healingText, listText } from '../../operator/groups/texts.ts';
import { troublesOf } from '../../operator/groups/troubles.ts';
import type { GroupPlace, GroupsView } from '../../operator/groups/types.ts';
import { type Column, column, type OutputForm, textIn } from '../../terminal/output.ts';
import { sizeText } from '../../terminal/progress.ts';
import { escapeControls } from '../../terminal/quoting.ts';
import { movesText } from '../member/texts.ts';

const GROUP_COLUMNS: readonly Column[] = [
  column('GROUP', true),
  { title: 'STATE', isNumber: false, isGood: (state) => state === 'ok' || state === 'moving' },
  column('LEADER', true),
  column('REPLICAS'),
  column('KEYS', true),
  column('SIZE', true),
  column('OF QUOTA', true),
];

const NODE_COLUMNS: readonly Column[] = [
  column('NODE', true),
  { title: 'STATE', isNumber: false, isGood: (state) => state === 'alive' },
  column('ZONE'),
  column('GROUPS', true),
  column('LEADS', true),
  column('SIZE', true),
  column('OF DATA', true),
];

function stateOf({ id, isAvailable, leader, voters, able }: GroupPlace, { move }: GroupsView) {
  if (!isAvailable) return 'unavailable';
  if (leader === null) return 'electing';
  if (move?.group === id) return 'moving';
  return able.length < voters.length ? 'degraded' : 'ok';
}

/** A table is for people. The raw form has plain numbers. */
const unitsOf = (form: OutputForm) => ({
  size: (bytes: number): string => (form === 'raw' ? `${bytes}` : sizeText(bytes)),
  share: (part: number, whole: number): string =>
    `${Math.round((100 * part) / Math.max(1, whole))}${form === 'raw' ? '' : ' %'}`,
});

export function groupsText(view: GroupsView, form: OutputForm): string {
  const { size, share } = unitsOf(form);
  const rows = view.groups.map((group) => {
    const { id, leader, voters, keys, bytes } = group;
    const place = [`${id}`, stateOf(group, view), `${leader ?? '-'}`, voters.join(',') || '-'];
    return [...place, `${keys}`, size(bytes), share(bytes, view.quota)];
  });
  const listing = { columns: GROUP_COLUMNS, rows, items: view.groups, whole: view };
  const home = view.homeGroup === undefined ? '' : `Group ${view.homeGroup} is the home group.\n`;
  return textIn(form, listing) + (form === 'table' ? footOf(view) + home : '');
}

export function nodesText(view: GroupsView, form: OutputForm): string {
  const { size, share } = unitsOf(form);
  const total = view.groups.reduce((sum, { bytes }) => sum + bytes, 0);
  const rows = view.nodes.map(({ id, zone, deadMs, groups, leads, bytes }) => {
    const node = [`${id}`, deadMs === null ? 'alive' : 'dead', zone ?? '-'];
    return [...node, `${groups.length}`, `${leads.length}`, size(bytes), share(bytes, total)];
  });
  const listing = { columns: NODE_COLUMNS, rows, items: view.nodes };
  return textIn(form, listing) + (form === 'table' ? footOf(view) : '');
}

function footOf(view: GroupsView): string {
  if (view.healing === 'off') return '\nThere is one group, and every node holds it.\n';
  const moves = movesText(view);
  const lines = [
    ...(moves === null ? [] : [`Moves: ${moves}.`]),
    `Healing: ${healingText(view)}.`,
    ...troublesOf(view)
      .filter(({ code }) => code !== 'HEALING_STOPPED')
      .map(({ code, detail }) => `${code}: ${detail}.`),
  ];
  return `\n${lines.map((line) => `${escapeControls(line)}\n`).join('')}`;
}

/** Null: every group has a leader and all its replicas, and none moves. */
export function unsettledText(view: GroupsView): string | null {
  const idsIn = (state: string): number[] =>
    view.groups.filter((group) => stateOf(group, view) === state).map(({ id }) => id);
  const [electing, degraded] = [idsIn('electing'), idsIn('degraded')];
  const troubles = troublesOf(view);
  const reasons = [
    movesText(view),
    ...troubles.map(({ detail }) => detail),
    electing.length === 0 ? null : `an election in ${listText('group', electing)}`,
    degraded.length === 0 ? null : `a replica is down or behind in ${listText('group', degraded)}`,
    view.healing === 'waiting' ? healingText(view) : null,
  ].filter((reason) => reason !== null);
  return reasons.length === 0 ? null : reasons.join('; ');
}
