/**
 * Decides where groups live (ADR 0036). It is a function of its input alone, and names one move at
 * a time. In the order of urgency, a move
 *
 * 1. takes a replica from a dead node, then from a leaving one,
 * 2. separates two replicas in one zone,
 * 3. brings a group to the number of replicas that is set,
 * 4. evens out the nodes' numbers of replicas. That waits while a node with a replica is away.
 *
 * The catalog's group is on every node. For it, the planner chooses only the voters.
 */
import { type GroupId, NOBODY, type NodeId } from '../../base/units.ts';
import { CATALOG_GROUP } from '../types.ts';
import type { Move, MoveReason } from './record.ts';

export interface Host {
  readonly id: NodeId;
  /** The node's zone. A node with an empty one counts as a zone of its own. */
  readonly zone: string;
  /** Only a node that is `up` gets replicas. One that is `away` keeps its own, a `lost` one does not. */
  readonly state: 'up' | 'away' | 'lost';
  readonly isLeaving: boolean;
  /** The bytes that the node can hold, or 0 if it has no limit. */
  readonly capacityBytes: number;
}

export type Homes = readonly (readonly NodeId[])[];

export interface Layout {
  /** Ordered by id. Every id in `homes` is among them. */
  readonly hosts: readonly Host[];
  readonly replicas: number;
  readonly homes: Homes;
  /** The bytes of each group, at the index of its id. */
  readonly bytes: readonly number[];
  /** The groups that have no leader, or are in the middle of a change. */
  readonly busy: readonly number[];
}

/** How many voters a group should have, and how many of them one zone may have. */
interface Shape {
  readonly count: number;
  readonly perZone: number;
}

const CATALOG_VOTERS_MAX = 5;
/** More than any layout needs: each move of a balance lowers the sum of the squared loads. */
const MOVES_MAX = 4096;

const zoneOf = ({ id, zone }: Host): string => zone || ` ${id}`;

export const zoneCount = (hosts: readonly Host[]): number => new Set(hosts.map(zoneOf)).size;

/** One for each zone. A single zone separates nothing, and one replica would die with one disk. */
export const replicasMax = (hosts: readonly Host[]): number =>
  zoneCount(hosts) === 1 ? hosts.length : zoneCount(hosts);

/** The catalog has an odd number of voters, and no zone has a majority if that can be avoided. */
function catalogShape(hosts: readonly Host[]): Shape {
  const zones = hosts.map(zoneOf);
  const isAmongTwo = (zone: string, at: number): boolean =>
    zones.slice(0, at).filter((other) => other === zone).length < 2;
  if (zones.filter(isAmongTwo).length >= CATALOG_VOTERS_MAX) {
    return { count: CATALOG_VOTERS_MAX, perZone: 2 };
  }
  const count = Math.min(3, hosts.length);
  return { count, perZone: Math.ceil(count / Math.max(1, zoneCount(hosts))) };
}

export function withMove(homes: Homes, { group, from, to }: Omit<Move, 'reason'>): Homes {
  const ids = [...homes[group]!.filter((id) => id !== from), ...(to === NOBODY ? [] : [to])];
  return homes.with(
    group,
    ids.sort((left, right) => left - right),
  );
}

/** Whether a majority of these nodes is up. */
export function hasMajorityUp(hosts: readonly Host[], ids: readonly NodeId[]): boolean {
  const up = hosts.filter(({ id, state }) => state === 'up' && ids.includes(id));
  return 2 * up.length > ids.length;
}

class Planner {
  readonly #layout: Layout;
  readonly #shapes: readonly [catalog: Shape, others: Shape];
  /** The groups with keys on each node. */
  readonly #held = new Map<NodeId, GroupId[]>();

  constructor(layout: Layout) {
    this.#layout = layout;
    const staying = layout.hosts.filter(({ isLeaving }) => !isLeaving);
    const count = Math.min(layout.replicas, replicasMax(staying));
    const perZone = zoneCount(staying) === 1 ? layout.replicas : 1;
    this.#shapes = [catalogShape(staying), { count, perZone }];
    for (const { id } of layout.hosts) this.#held.set(id, []);
    for (const [group, ids] of layout.homes.entries()) {
      if (group !== CATALOG_GROUP) for (const id of ids) this.#held.get(id)!.push(group as GroupId);
    }
  }

  next(): Move | null {
    const { homes, busy } = this.#layout;
    const groups = homes.map((_, id) => id as GroupId).filter((id) => !busy.includes(id));
    const rules = [this.#heal, this.#drain, this.#separate, this.#resize];
    for (const rule of rules) {
      for (const group of groups) {
        const move = rule.call(this, group).find((it) => this.#isSafe(it));
        if (move !== undefined) return move;
      }
    }
    return this.#balance(groups.filter((id) => id !== CATALOG_GROUP));
  }

  /** The best node for one more replica, if the group needs one. */
  addition(group: GroupId): Move | null {
    const isShort = this.#layout.homes[group]!.length < this.#shape(group).count;
    return isShort ? (this.#replace(group, null, 'replicas')[0] ?? null) : null;
  }

  #heal(group: GroupId): Move[] {
    const lost = this.#hostsOf(group).filter(({ state }) => state === 'lost');
    return lost.flatMap((from) => this.#replace(group, from, 'heal'));
  }

  /** A replica is given up without a successor only if enough others stay. */
  #drain(group: GroupId): Move[] {
    const hosts = this.#hostsOf(group);
    const isSpare = hosts.length > this.#shape(group).count;
    return hosts
      .filter(({ isLeaving }) => isLeaving)
      .flatMap((from) =>
        isSpare ? [dropOf(group, from, 'drain')] : this.#replace(group, from, 'drain'),
      );
  }

  #separate(group: GroupId): Move[] {
    const crowded = this.#byExpense(group).filter((host) => this.#isCrowded(group, host));
    return crowded.flatMap((from) => this.#replace(group, from, 'zone'));
  }

  /** Replicas that share a zone are kept while there is no other zone for them. */
  #resize(group: GroupId): Move[] {
    const addition = this.addition(group);
    if (addition !== null) return [addition];
    const hosts = this.#byExpense(group);
    const most = group === CATALOG_GROUP ? this.#shape(group).count : this.#layout.replicas;
    return hosts.length > most ? [dropOf(group, hosts[0]!, 'replicas')] : [];
  }

  #balance(groups: readonly GroupId[]): Move | null {
    const { hosts } = this.#layout;
    if (hosts.some((host) => host.state !== 'up' && this.#load(host) > 0)) return null;
    const fullest = [...hosts].sort((left, right) => this.#load(right) - this.#load(left));
    for (const from of fullest) {
      let best: { move: Move; rank: readonly number[] } | null = null;
      for (const to of hosts.filter((host) => this.#load(host) + 2 <= this.#load(from))) {
        for (const group of this.#held.get(from.id)!) {
          if (!groups.includes(group) || !this.#fits(group, from, to)) continue;
          const rank = this.#rank(group, from, to);
          if (best !== null && compareRanks(best.rank, rank) <= 0) continue;
          best = { move: { group, from: from.id, to: to.id, reason: 'balance' }, rank };
        }
      }
      if (best !== null) return best.move;
    }
    return null;
  }

  /** At most one move: to the best node that fits. */
  #replace(group: GroupId, from: Host | null, reason: MoveReason): Move[] {
    const ranked = this.#layout.hosts
      .filter((to) => this.#fits(group, from, to))
      .map((to) => ({ to: to.id, rank: this.#rank(group, from, to) }))
      .sort((left, right) => compareRanks(left.rank, right.rank));
    return ranked.slice(0, 1).map(({ to }) => ({ group, from: from?.id ?? NOBODY, to, reason }));
  }

  #fits(group: GroupId, from: Host | null, to: Host): boolean {
    const { homes, bytes } = this.#layout;
    if (to.state !== 'up' || to.isLeaving || homes[group]!.includes(to.id)) return false;
    if (this.#neighbours(group, from, to) >= this.#shape(group).perZone) return false;
    if (group === CATALOG_GROUP || to.capacityBytes === 0) return true;
    const heldBytes = this.#held.get(to.id)!.reduce((sum, id) => sum + bytes[id]!, 0);
    return heldBytes + bytes[group]! <= to.capacityBytes;
  }

  /** Lower is better. Nodes that share few groups spread the work when one of them fails. */
  #rank(group: GroupId, from: Host | null, to: Host): readonly number[] {
    const others = this.#layout.homes[group]!.filter((id) => id !== from?.id);
    const shared = this.#held
      .get(to.id)!
      .flatMap((id) => this.#layout.homes[id]!.filter((other) => others.includes(other)));
    return [this.#neighbours(group, from, to), this.#load(to), shared.length];
  }

  /** The group's other replicas in the zone of `host`. */
  #neighbours(group: GroupId, except: Host | null, host: Host): number {
    const others = this.#hostsOf(group).filter((other) => other !== except);
    return others.filter((other) => zoneOf(other) === zoneOf(host)).length;
  }

  #isCrowded(group: GroupId, host: Host): boolean {
    return this.#neighbours(group, host, host) >= this.#shape(group).perZone;
  }

  /** The group's nodes, first the one that it can best do without. */
  #byExpense(group: GroupId): Host[] {
    const rank = (host: Host): number[] => [
      this.#neighbours(group, host, host),
      Number(host.state !== 'up'),
      this.#load(host),
    ];
    return this.#hostsOf(group).sort((left, right) => compareRanks(rank(right), rank(left)));
  }

  #isSafe(move: Move): boolean {
    return hasMajorityUp(this.#layout.hosts, withMove(this.#layout.homes, move)[move.group]!);
  }

  #hostsOf(group: GroupId): Host[] {
    return this.#layout.hosts.filter(({ id }) => this.#layout.homes[group]!.includes(id));
  }

  #shape(group: GroupId): Shape {
    return this.#shapes[group === CATALOG_GROUP ? 0 : 1];
  }

  #load({ id }: Host): number {
    return this.#held.get(id)!.length;
  }
}

const dropOf = (group: GroupId, { id }: Host, reason: MoveReason): Move => ({
  group,
  from: id,
  to: NOBODY,
  reason,
});

function compareRanks(left: readonly number[], right: readonly number[]): number {
  const at = left.findIndex((value, place) => value !== right[place]);
  return at < 0 ? 0 : left[at]! - right[at]!;
}

export const nextMove = (layout: Layout): Move | null => new Planner(layout).next();

/** The moves until nothing is left to do, if no node changes meanwhile. */
export function allMoves(layout: Layout): Move[] {
  const moves: Move[] = [];
  for (let { homes } = layout; moves.length < MOVES_MAX;) {
    const move = nextMove({ ...layout, homes });
    if (move === null) break;
    moves.push(move);
    homes = withMove(homes, move);
  }
  return moves;
}

/** The homes of a new cluster. At least one of `hosts` is up and stays. */
export function firstHomes(hosts: readonly Host[], replicas: number, groupCount: number): Homes {
  let homes: Homes = Array.from({ length: groupCount }, () => []);
  const rest = { hosts, replicas, bytes: homes.map(() => 0), busy: [] };
  for (let group = 0 as GroupId; group < groupCount;) {
    const move = new Planner({ ...rest, homes }).addition(group);
    if (move === null) group++;
    else homes = withMove(homes, move);
  }
  return allMoves({ ...rest, homes }).reduce(withMove, homes);
}
