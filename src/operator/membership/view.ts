/** Merges the wanted members with the leaders' reports. */

import { sum } from '../../base/lists.ts';
import type { NodeId } from '../../base/units.ts';
import { allMembers } from '../../core/members.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { MemberLine } from '../../core/roster/record.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { isLeading } from '../../node/group.ts';
import { levelToJoin } from '../../node/membership/bootstrap.ts';
import { type GroupReport, type MemberReport, reportOf } from '../../node/membership/report.ts';
import { catalogOf, hasSeveralGroups, settingsOf } from '../../runtime/catalog.ts';
import type { MemberFacts } from '../facts.ts';
import { listText } from '../groups/texts.ts';
import { groupsView } from '../groups/view.ts';
import type { MemberProgress, MemberState, MembersView, MemberView } from './types.ts';

/** What one node tells the others. */
export interface NodeReport {
  readonly node: number;
  readonly cluster: string | null;
  /** The revision of the node's record of members. */
  readonly revision: number;
  /** The members that have not answered it at their new addresses. */
  readonly moving: readonly number[];
  /** The reports of the groups that the node leads. */
  readonly groups: readonly GroupReport[];
}

/** The clusters of the members that belong to another one, by id. */
type Foreign = ReadonlyMap<number, string>;

export function nodeReport(node: MemberFacts, moving: readonly number[]): NodeReport {
  return {
    node: node.config.id,
    cluster: node.cluster,
    revision: node.roster.revision,
    moving,
    groups: node.groups.filter(isLeading).map((group) => reportOf(node, group)),
  };
}

/** The report of the newest term of each group, by group. */
export function newestReports(reports: readonly NodeReport[]): GroupReport[] {
  const all = reports.flatMap(({ groups }) => groups).sort((a, b) => b.term - a.term);
  const newest = [...Map.groupBy(all, ({ group }) => group).values()].map(([first]) => first!);
  return newest.sort((left, right) => left.group - right.group);
}

interface Copy {
  readonly at: number;
  readonly bytesSent: number;
  readonly bytesTotal: number;
}

/** Estimates the time left from the bytes that were sent since it was first asked. */
export class Estimates {
  readonly #starts = new Map<number, Copy>();

  progress(id: number, places: readonly MemberReport[], now: number): MemberProgress {
    const known = this.#starts.get(id);
    const sent = sum(places.map((place) => place.bytesSent));
    const total = sum(places.map((place) => place.bytesTotal));
    // A leader no longer counts a snapshot that has arrived.
    const bytesTotal = Math.max(total, sent > 0 ? (known?.bytesTotal ?? 0) : 0);
    const bytesSent = bytesTotal - (total - sent);
    const isGoing = known !== undefined && known.bytesSent > 0 && known.bytesSent <= bytesSent;
    const start = isGoing ? known : { at: now, bytesSent };
    this.#starts.set(id, { ...start, bytesTotal });
    const perSecond = (1000 * (bytesSent - start.bytesSent)) / (now - start.at);
    const secondsLeft = perSecond > 0 ? Math.ceil((bytesTotal - bytesSent) / perSecond) : null;
    return { bytesSent, bytesTotal, secondsLeft };
  }

  keepOnly(ids: readonly number[]): void {
    for (const id of this.#starts.keys()) if (!ids.includes(id)) this.#starts.delete(id);
  }
}

/** Without a record, the flags name the members. A removed one is listed while a group has it. */
function linesOf(node: MemberFacts, groups: readonly GroupReport[]): MemberLine[] {
  const { roster } = node;
  const placed = groups.flatMap(({ members }) => members.map(({ id }) => id));
  const local = allMembers(currentConfiguration(catalogOf(node)!.raft)).map((it) => it.id);
  const ids = new Set([...(roster.wanted?.members.map(({ id }) => id) ?? local), ...placed]);
  return ([...ids] as MemberLine['id'][])
    .sort((left, right) => left - right)
    .map((id) => {
      const line = roster.wanted?.members.find((it) => it.id === id);
      const tombstone = roster.wanted?.removed.findLast((it) => it.id === id);
      if (line === undefined && tombstone !== undefined) {
        return { id, role: 'leaving', address: tombstone.address, since: 0, moved: 0 };
      }
      const address = roster.addressOf(id) ?? '';
      return { ...(line ?? { id, role: 'voter', since: 0, moved: 0 }), address };
    });
}

/** With several groups only some members vote in group 0, and the placement names them. */
const votesInCatalog = ({ placement: { record } }: MemberFacts, id: number): boolean =>
  record === null || record.homes[CATALOG_GROUP]!.some((home) => home === id);

/** `report` is the member's place in group 0. */
function stateOf(
  node: MemberFacts,
  { id, role, moved, since }: MemberLine,
  report: MemberReport | undefined,
  reports: readonly NodeReport[],
): MemberState {
  if (role === 'leaving') return 'leaving';
  if (report === undefined) return 'waiting';
  const { place, hasCaughtUp, isReachable } = report;
  const isBehind = place === 'learner' && !hasCaughtUp;
  const isMoving = ({ node, moving, revision }: NodeReport): boolean =>
    node !== id && (moving.includes(id) || (moved > since && revision < moved));
  if (reports.some(isMoving)) return 'moving';
  if (role === 'learner' && place !== 'learner') return 'demoting';
  if (role === 'learner' || !votesInCatalog(node, id)) {
    return isBehind && isReachable ? 'catching-up' : 'active';
  }
  if (isBehind) return 'catching-up';
  return place === 'voter' ? 'active' : 'promoting';
}

/** Without the leader's report, this node's own configuration must do. */
function ownStateOf(node: MemberFacts, { id, role }: MemberLine): MemberState {
  if (role === 'leaving') return 'leaving';
  const configuration = currentConfiguration(catalogOf(node)!.raft);
  const isIn = (half: readonly { readonly id: number }[]) => half.some((it) => it.id === id);
  if (!isIn(allMembers(configuration))) return 'waiting';
  if (role === 'learner') return isIn(configuration.voters) ? 'demoting' : 'active';
  return isIn(configuration.voters) || !votesInCatalog(node, id) ? 'active' : 'promoting';
}

function whyWaiting({ id, address, state, isReachable }: MemberView, foreign: Foreign) {
  if (foreign.has(id)) {
    return (
      `WRONG_CLUSTER: node ${id} at ${address} belongs to another cluster (${foreign.get(id)}). ` +
      'If that is the right address, stop the node, and start it with --join and an empty directory'
    );
  }
  if (state === 'moving') return `restart node ${id} at ${address}`;
  if (state === 'catching-up' && isReachable === false) return `node ${id} does not answer`;
  if (state !== 'waiting') return null;
  return `start node ${id} at ${address} with --join and an empty directory, unless you have done so`;
}

/** Null: the member's version knows the cluster's feature level, or has not named its own. */
function whyTooOld(node: MemberFacts, { id }: MemberView): string | null {
  const [known, needed] = [node.levels.ofId(id as NodeId), levelToJoin(node)];
  if (known === null || known >= needed) return null;
  return `node ${id} knows feature levels up to ${known}, and the cluster runs at ${needed}; upgrade that node`;
}

/** The node must have group 0. */
export function membersView(
  node: MemberFacts,
  reports: readonly NodeReport[],
  estimates: Estimates,
  foreign: Foreign,
): MembersView {
  const groups = newestReports(reports);
  const catalog = groups.find(({ group }) => group === CATALOG_GROUP);
  const isLed = catalog !== undefined;
  const leader = catalog?.leader ?? null;
  const placement = hasSeveralGroups(node) ? groupsView(node) : null;
  const ids = Array.from({ length: settingsOf(node)?.groupCount ?? 1 }, (_, id) => id);
  const unled = ids.filter((id) => !groups.some(({ group }) => group === id));
  const members = linesOf(node, groups).map((line): MemberView => {
    const { id, address } = line;
    const found = groups.flatMap((group) => group.members.filter((it) => it.id === id));
    const place = catalog?.members.find((it) => it.id === id);
    const state = isLed ? stateOf(node, line, place, reports) : ownStateOf(node, line);
    const votes = line.role === 'leaving' ? found.some((it) => it.place !== 'learner') : null;
    return {
      id,
      address,
      role: (votes ?? line.role === 'voter') ? 'voter' : 'learner',
      state,
      isLeader: id === leader,
      isReachable: isLed ? (place?.isReachable ?? false) : null,
      lag: isLed && found.length > 0 ? sum(found.map(({ lag }) => lag)) : null,
      progress: state === 'catching-up' ? estimates.progress(id, found, performance.now()) : null,
    };
  });
  estimates.keepOnly(members.filter(({ progress }) => progress !== null).map(({ id }) => id));
  const reasons = [
    ...groups.map(({ blocked }) => blocked),
    ...members.map((member) => whyTooOld(node, member) ?? whyWaiting(member, foreign)),
    placement?.blocked ?? null,
    unled.length === 0 ? null : `no leader of ${listText('group', unled)} answers`,
  ].filter((reason) => reason !== null);
  return {
    self: node.config.id,
    revision: Math.max(0, node.roster.revision),
    leader,
    isChanging: members.some(({ state }) => state !== 'active'),
    survives:
      unled.length === 0 ? Math.max(-1, Math.min(...groups.map(({ survives }) => survives))) : -1,
    blocked: isLed ? [...new Set(reasons)].join('; ') || null : 'no leader answers',
    members,
    moves: placement && { move: placement.move, movesLeft: placement.movesLeft },
  };
}
