/** Logs what happens to the groups with keys in a cluster of several, and counts their commits. */

import { CATALOG_GROUP } from '../../core/types.ts';
import { type Group, isLeading } from '../../node/group.ts';
import type { HostsView } from '../../node/membership/view.ts';
import type { DaemonLog } from '../../runtime/log/log.ts';
import { healingText, movesLeftText, moveText } from '../groups/texts.ts';
import type { GroupsView } from '../groups/types.ts';
import { groupsView } from '../groups/view.ts';
import { groupWarnings } from '../health/groups.ts';

/** A node that starts or resumes has not heard of the leaders yet. */
const LOOKS_BEFORE_WARNING = 3;

interface Seen {
  commitIndex: number;
  isLeading: boolean;
}

export class GroupWatch {
  /** Entries that became committed in those groups, as this node saw it. */
  commits = 0;
  readonly #node: HostsView;
  readonly #log: DaemonLog;
  readonly #replicas = new Map<Group, Seen>();
  #move: string | null = null;
  #healing: GroupsView['healing'] = 'idle';
  /** By the text of each warning, the number of looks for which it has lasted. */
  #warnings = new Map<string, number>();

  constructor(node: HostsView, log: DaemonLog) {
    this.#node = node;
    this.#log = log;
  }

  /** Unless `isDue`, it only notices that a replica has come or gone, and allocates nothing. */
  look(isDue: boolean): void {
    if (isDue || this.#node.groups.length - 1 !== this.#replicas.size) this.#lookAtReplicas();
    if (!isDue) return;
    const view = groupsView(this.#node);
    if (view === null) return;
    this.#lookAtMove(view);
    this.#lookAtHealing(view);
    if (this.#node.placement.record?.founding === null) this.#lookAtWarnings();
  }

  #lookAtReplicas(): void {
    const replicas = this.#node.groups.filter(({ id }) => id !== CATALOG_GROUP);
    for (const group of this.#replicas.keys()) {
      if (replicas.includes(group)) continue;
      this.#replicas.delete(group);
      const line = { component: 'node', event: 'group.dropped', group: group.id } as const;
      this.#log.info(line, `this node has dropped its replica of group ${group.id}`);
    }
    for (const group of replicas) {
      const { commitIndex, currentTerm: term } = group.raft;
      const seen = this.#replicas.get(group) ?? { commitIndex, isLeading: false };
      this.#replicas.set(group, { commitIndex, isLeading: isLeading(group) });
      this.commits += Math.max(0, commitIndex - seen.commitIndex);
      if (seen.isLeading === isLeading(group)) continue;
      const leads = isLeading(group);
      const line = {
        component: 'node',
        event: 'group.role',
        group: group.id,
        leads,
        term,
      } as const;
      this.#log.info(line, `this node ${leads ? 'leads' : 'no longer leads'} group ${group.id}`);
    }
  }

  #lookAtMove({ move, movesLeft }: GroupsView): void {
    // Between two moves there is nothing to say.
    if (move === null && movesLeft > 0) return;
    const text = move && moveText(move);
    if (text === this.#move) return;
    this.#move = text;
    const { group, from, to, reason } = move ?? {};
    const line = { component: 'node', event: 'group.move', group, from, to, reason } as const;
    const message =
      text === null ? 'no group moves any more' : `${text}; ${movesLeftText(movesLeft)}`;
    this.#log.info({ ...line, movesLeft }, message);
  }

  #lookAtHealing(view: GroupsView): void {
    const { healing } = view;
    if (healing === this.#healing) return;
    this.#healing = healing;
    const line = { component: 'node', event: 'group.healing', healing } as const;
    this.#log.info(line, healing === 'idle' ? 'no group needs healing' : healingText(view));
  }

  #lookAtWarnings(): void {
    const before = this.#warnings;
    this.#warnings = new Map(
      groupWarnings(this.#node).map((it) => [it, (before.get(it) ?? 0) + 1]),
    );
    for (const [warning, looks] of this.#warnings) {
      if (looks !== LOOKS_BEFORE_WARNING) continue;
      this.#log.warn({ component: 'node', event: 'group.problem' }, warning);
    }
  }
}
