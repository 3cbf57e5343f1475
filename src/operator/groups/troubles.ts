/** What is wrong with the placement of several groups. Health, the dashboard and `kv doctor` show it. */
import { deadHolders, healingText, listText } from './texts.ts';
import type { GroupsView } from './types.ts';

export const TROUBLE_CODES = ['GROUP_UNAVAILABLE', 'HEALING_STOPPED', 'PLACEMENT_BLOCKED'] as const;

export interface Trouble {
  readonly code: (typeof TROUBLE_CODES)[number];
  readonly severity: 'error' | 'warning';
  readonly detail: string;
  /** The nodes that it is about. Empty: the cluster as a whole. */
  readonly nodes: readonly number[];
}

export const isTroubleCode = (code: string): boolean => TROUBLE_CODES.some((own) => own === code);

/** Some group lacks a replica, and gets none without an operator. */
export const isHealingStopped = (view: GroupsView): boolean =>
  ['paused', 'several-dead', 'no-room', 'no-quorum'].includes(view.healing) &&
  deadHolders(view).length > 0;

export function troublesOf(view: GroupsView | null): Trouble[] {
  if (view === null || view.healing === 'off') return [];
  const dead = deadHolders(view).map(({ id }) => id);
  const troubles = unavailableIn(view, dead);
  const severity = 'warning';
  if (isHealingStopped(view)) {
    troubles.push({ code: 'HEALING_STOPPED', severity, detail: healingText(view), nodes: dead });
  }
  if (view.blocked !== null) {
    troubles.push({ code: 'PLACEMENT_BLOCKED', severity, detail: view.blocked, nodes: [] });
  }
  return troubles;
}

function unavailableIn({ groups }: GroupsView, dead: readonly number[]): Trouble[] {
  const lost = groups.filter(({ isAvailable }) => !isAvailable);
  if (lost.length === 0) return [];
  const holders = lost.flatMap(({ voters, homes }) => (voters.length > 0 ? voters : homes));
  const nodes = dead.filter((id) => holders.includes(id));
  const ids = lost.map(({ id }) => id);
  const missing = nodes.length === 0 ? '' : `; missing: ${listText('node', nodes)}`;
  const detail = `${listText('group', ids)} ${ids.length === 1 ? 'has' : 'have'} no leader${missing}`;
  return [{ code: 'GROUP_UNAVAILABLE', severity: 'error', detail, nodes }];
}
