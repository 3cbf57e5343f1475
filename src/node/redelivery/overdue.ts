/**
 * The leader returns the pops whose node has neither settled nor renewed them for `redeliverMs`. That node
 * has died, has restarted, or is cut off.
 *
 * 1. The leader counts ticks of its own term, and notes the store's revision at each. So neither an
 *    election, nor a pause of the process, nor a clock that jumps ages a pop.
 * 2. If a run of a node has been silent for half that time too, all its pops return together. Otherwise
 *    the older ones would return first, and a list would not get its order back.
 * 3. A pop does not age while its group refuses writes, because its node cannot settle it then.
 */
import type { Term } from '../../base/units.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import {
  forEachHeld,
  HOLDER_BYTES,
  heldElements,
  TICKETS_MAX,
} from '../../core/features/redelivery/public.ts';
import type { Group } from '../group.ts';
import { mayProposeOwn, proposeWords } from '../proposals/own-entries.ts';
import type { RedeliveryView } from './view.ts';

const TICKS = 10;

export interface Clock {
  readonly term: Term;
  tickAt: number;
  /** The store's revision at the last ticks, oldest first. */
  readonly revisions: number[];
  /** The tickets that the last tick has found, newest first. */
  overdue: string[];
}

/** Call it at each heartbeat of a leader. */
export function returnOverdue(node: RedeliveryView, group: Group): void {
  const { store, raft } = group;
  const { clocks } = node.redelivery;
  if (node.pausedJob !== null) return;
  if (heldElements(store) === 0 || store.fence.refusesWrites || store.fence.isRestoring) {
    clocks.delete(group);
    return;
  }
  if (group.rebuild !== null || !mayProposeOwn(group)) return;
  if (clocks.get(group)?.term !== raft.currentTerm) {
    clocks.set(group, { term: raft.currentTerm, tickAt: 0, revisions: [], overdue: [] });
  }
  const clock = clocks.get(group)!;
  if (node.now >= clock.tickAt) {
    clock.tickAt = node.now + node.config.redeliverMs / TICKS;
    if (clock.revisions.push(store.revision) > TICKS + 1) clock.revisions.shift();
    if (clock.revisions.length > TICKS) clock.overdue = findOverdue(group, clock);
  }
  if (clock.overdue.length === 0) return;
  proposeWords(node, group, ['REDELIVER', 'RETURN', clock.overdue.splice(0, TICKETS_MAX).join('')]);
}

function findOverdue({ store }: Group, { revisions }: Clock): string[] {
  const [overdueThrough, silentThrough] = [revisions[0]!, revisions[TICKS / 2]!];
  let hasOverdue = false;
  forEachHeld(store, (_, revision) => {
    hasOverdue ||= revision <= overdueThrough;
  });
  if (!hasOverdue) return [];
  const all: { readonly ticket: string; readonly revision: number }[] = [];
  forEachHeld(store, (ticket, revision) => all.push({ ticket: latin1(ticket), revision }));
  return [...Map.groupBy(all, ({ ticket }) => ticket.slice(0, HOLDER_BYTES)).values()]
    .flatMap((pops) => {
      const overdue = pops.filter(({ revision }) => revision <= overdueThrough);
      const isSilent = pops.every(({ revision }) => revision <= silentThrough);
      return isSilent && overdue.length > 0 ? pops : overdue;
    })
    .sort((left, right) => right.revision - left.revision)
    .map(({ ticket }) => ticket);
}
