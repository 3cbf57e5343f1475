/** Spreads the leaders of the groups with keys, until the nodes' numbers differ by at most one. */
import type { GroupId, NodeId } from '../../base/units.ts';
import type { Homes } from './planner.ts';

export interface Led {
  readonly group: GroupId;
  readonly leader: NodeId;
  /** The other nodes that could take over now. */
  readonly heirs: readonly NodeId[];
}

export interface HandOver {
  readonly group: GroupId;
  readonly from: NodeId;
  readonly to: NodeId;
}

/**
 * A node with many groups may share none with a node that has few. So this searches for the
 * shortest chain of transfers between two such nodes, and returns its last link. Each transfer
 * shortens the chain.
 */
export function nextHandOver(groups: readonly Led[]): HandOver | null {
  const countOf = (id: NodeId): number => groups.filter(({ leader }) => leader === id).length;
  const leaders = [...new Set(groups.map(({ leader }) => leader))];
  for (const start of leaders.sort((a, b) => countOf(b) - countOf(a) || a - b)) {
    const reached = [start];
    for (const from of reached) {
      const links = groups
        .filter(({ leader }) => leader === from)
        .flatMap(({ group, heirs }) => heirs.map((to) => ({ group, from, to })))
        .sort((left, right) => countOf(left.to) - countOf(right.to));
      for (const link of links) {
        if (countOf(link.to) + 2 <= countOf(start)) return link;
        if (!reached.includes(link.to)) reached.push(link.to);
      }
    }
  }
  return null;
}

/** By group, the node that campaigns first in a new cluster. The catalog's has no meaning. */
export function firstLeaders(homes: Homes): NodeId[] {
  const leaders = homes.map((ids) => ids[0]!);
  for (;;) {
    const groups = homes.map((ids, group) => {
      const leader = leaders[group]!;
      return { group: group as GroupId, leader, heirs: ids.filter((id) => id !== leader) };
    });
    const next = nextHandOver(groups.slice(1));
    if (next === null) return leaders;
    leaders[next.group] = next.to;
  }
}
