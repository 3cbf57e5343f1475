/**
 * The catalog's leader writes the record of placement. It keeps nothing that the next leader needs.
 *
 * 1. The first record gives every group its homes. No group moves until all have had a leader.
 * 2. A move is written together with its result. The group's leader goes there (steer.ts), and its
 *    announcement ends the move.
 * 3. A move that cannot go on is taken back, so that it holds up no other.
 */
import { NOBODY, type NodeId } from '../../base/units.ts';
import { includesMember } from '../../core/members.ts';
import {
  firstHomes,
  type Host,
  hasMajorityUp,
  nextMove,
  withMove,
} from '../../core/placement/planner.ts';
import { type Move, type Placement, writePlacement } from '../../core/placement/record.ts';
import { isFormed } from '../../core/raft/configurations.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Group } from '../group.ts';
import { hostsOf, layoutOf, presenceOf } from '../membership/hosts.ts';
import { mayProposeOwn, proposeWords } from '../proposals/own-entries.ts';
import { freshAnnouncement } from '../route.ts';
import type { PlacementView } from './view.ts';

/** A first leader waits this long for all nodes to name their zones. */
const FOUNDING_TIMEOUTS = 10;
/** Longer than an election or a quick restart takes. */
const PATIENCE_TIMEOUTS = 20;
/** A new leader first hears who is present. */
const LISTENING_TIMEOUTS = 1;

export function coordinate(node: PlacementView, catalog: Group): void {
  const { placement, now } = node;
  const { record } = placement;
  if (catalog.raft.leading === null || (record?.move ?? null) === null) placement.viableAt = now;
  if (!mayProposeOwn(catalog) || !isFormed(catalog.raft)) return;
  const next = record === null ? firstRecord(node, catalog) : nextRecord(node, catalog, record);
  if (next === null || next === record) return;
  const before = record === null ? '' : writePlacement(record);
  proposeWords(node, catalog, ['GROUPS', 'PLACE', before, writePlacement(next)]);
  placement.viableAt = now;
}

const hasLedFor = ({ now, config }: PlacementView, { raft }: Group, timeouts: number): boolean =>
  now - raft.leading!.since >= timeouts * config.electionTimeoutMs;

function firstRecord(node: PlacementView, catalog: Group): Placement | null {
  const { voters } = currentConfiguration(catalog.raft);
  const present = voters
    .flatMap(({ id }) => presenceOf(node, id) ?? [])
    .filter(({ member }) => includesMember(voters, member));
  const isComplete = present.length === voters.length;
  if (present.length === 0 || !(isComplete || hasLedFor(node, catalog, FOUNDING_TIMEOUTS))) {
    return null;
  }
  const hosts = present.map(
    ({ member: { id }, zone }): Host => ({
      id,
      zone,
      state: 'up',
      isLeaving: false,
      capacityBytes: 0,
    }),
  );
  const { replicas, healAfterMs } = present[0]!;
  const settings = catalog.store.settings!;
  return {
    replicas,
    healAfterMs,
    isPaused: node.config.isHealingPaused,
    zones: zonesOf(hosts),
    homes: firstHomes(hosts, replicas, settings.groupCount),
    move: null,
    founding: { settings, members: present.map(({ member }) => member) },
  };
}

const zonesOf = (hosts: readonly Host[]): Map<NodeId, string> =>
  new Map(hosts.filter(({ zone }) => zone !== '').map(({ id, zone }) => [id, zone]));

function nextRecord(node: PlacementView, catalog: Group, record: Placement): Placement {
  const zones = zonesOf(hostsOf(node, record));
  if (`${[...zones]}` !== `${[...record.zones]}`) return { ...record, zones };
  if (record.founding !== null) {
    const isFounded = node.routes.every(({ heard }) => heard?.isSettled === true);
    return isFounded ? { ...record, founding: null } : record;
  }
  const ended = record.move === null ? record : afterMove(node, record, record.move);
  if (ended.move !== null || !hasLedFor(node, catalog, LISTENING_TIMEOUTS)) return ended;
  const move = nextMove(layoutOf(node, ended));
  return move === null ? ended : { ...ended, homes: withMove(ended.homes, move), move };
}

/** The record without the move, if that has ended either way. */
function afterMove(node: PlacementView, record: Placement, move: Move): Placement {
  const { placement, now, config } = node;
  const route = node.routes[move.group]!;
  const ids = record.homes[move.group]!;
  const voters = route.heard?.configuration.voters.map(({ id }) => id) ?? [];
  const hasSwapped = `${voters}` === `${ids}`;
  if (hasSwapped && route.heard!.isSettled) return { ...record, move: null };
  const hosts = hostsOf(node, record);
  const target = hosts.find(({ id }) => id === move.to);
  const hasTarget = move.to === NOBODY || (target!.state === 'up' && !target!.isLeaving);
  const isLed = freshAnnouncement(node, route) !== null;
  if (hasTarget && isLed && hasMajorityUp(hosts, ids)) placement.viableAt = now;
  if (now - placement.viableAt < PATIENCE_TIMEOUTS * config.electionTimeoutMs) return record;
  const back = withMove(record.homes, { group: move.group, from: move.to, to: move.from });
  return { ...record, homes: hasSwapped ? record.homes : back, move: null };
}
