/** What FOLLOW STATUS tells of a group, and what all groups together tell of their cluster. */
import { latin1Bytes } from '../commands/arguments.ts';
import {
  type FollowRecord,
  isOfOtherApi,
  type MovedApi,
  readFollowRecord,
} from '../features/follow/public.ts';
import { type Mark, type Marks, marksIn, spanOf } from './marks.ts';

export interface GroupStatus extends Pick<FollowRecord, 'phase' | 'attempt' | 'count'> {
  readonly group: number;
  /** The cluster's id. */
  readonly cluster: string;
  readonly marks: Marks;
  /** The keys that the reader's next attempt would close. `isEmpty` is about those. */
  readonly api: MovedApi;
  readonly isEmpty: boolean;
  /** A move into one API is under way, and the reader's move is of another kind. */
  readonly hasOtherMove: boolean;
  /** When the status was read, by the cluster's clocks. */
  readonly time: number;
}

/** One status for each group. They are not read at one moment. */
export type Statuses = readonly GroupStatus[];

/** `texts` has the names and values of a reply in turn. */
export const fieldsIn = (texts: readonly string[]): Map<string, string> =>
  new Map(texts.flatMap((name, at) => (at % 2 === 0 ? [[name, texts[at + 1]!]] : [])));

/**
 * `wanted` is the API that the reader moves keys into. The reader does not see the record of a move
 * into the other API, but the one before that.
 */
export function statusIn(
  group: number,
  fields: ReadonlyMap<string, string>,
  wanted: MovedApi = 'all',
): GroupStatus {
  const latest: FollowRecord = {
    phase: fields.get('phase') as GroupStatus['phase'],
    api: fields.get('api') as MovedApi,
    attempt: fields.get('attempt')!,
    count: Number(fields.get('count')),
    position: fields.get('position')!,
  };
  const { phase, attempt, count, position } = isOfOtherApi(latest, wanted)
    ? readFollowRecord(latin1Bytes(fields.get('earlier')!))
    : latest;
  const isMoving = latest.phase === 'following';
  // A move that has begun by closing all keys goes on so.
  const api = isMoving && latest.api === 'all' ? 'all' : wanted;
  return {
    group,
    cluster: fields.get('cluster')!,
    phase,
    attempt,
    count,
    marks: marksIn(position),
    api,
    isEmpty: fields.get(api === 'all' ? 'empty' : `${api}Empty`) === '1',
    hasOtherMove: isMoving && latest.api !== api,
    time: Number(fields.get('time')),
  };
}

export const isFollowing = ({ phase }: GroupStatus): boolean => phase === 'following';
export const isSealed = ({ phase }: GroupStatus): boolean => phase === 'sealed';
export const isEnded = ({ phase }: GroupStatus): boolean => phase === 'ended';
export const isOpen = ({ phase }: GroupStatus): boolean => phase === 'ended' || phase === 'none';

/** The owner of a promotion's attempts. */
export const PROMOTER = 'promotion';

/**
 * An attempt is named `OWNER_RANDOM`. The owner is an importer or PROMOTER. A seal's owner is the id of
 * the cluster that the clients move to, or empty if that cluster does not tell its id.
 */
export const ownerOf = ({ attempt }: GroupStatus): string =>
  attempt.slice(0, Math.max(0, attempt.indexOf('_')));

export const isOfPromotion = (status: GroupStatus): boolean => ownerOf(status) === PROMOTER;

export const marksOf = (statuses: Statuses): Mark[] =>
  statuses.flatMap(({ marks }) => [...marks.values()]);

/** Whether no group has data of another source than this cluster. */
export const followsOnly = (statuses: Statuses, cluster: string): boolean =>
  marksOf(statuses).every(({ history }) => history === cluster);

/** Only the marks of a cluster have facts. */
export const followsCluster = (statuses: Statuses): boolean =>
  marksOf(statuses).some(({ facts }) => facts !== undefined);

/** Whether every group has got the snapshot of every group of the source cluster. */
export function hasWholeCopy(statuses: Statuses): boolean {
  const sources = new Set(['0', ...marksOf(statuses).map(({ source }) => source)]);
  return [...sources].every((source) => spanOf(statuses, source) !== null);
}

/**
 * Whether a cut-over has opened only some groups. An importer that has closed only some groups of a used
 * cluster leaves the same phases, but its groups have a new attempt and no marks.
 */
export function isHalfOpen(statuses: Statuses): boolean {
  const ended = statuses.filter(isEnded);
  return statuses
    .filter(isFollowing)
    .some(({ attempt, marks }) => ended.some((it) => marks.size > 0 || it.attempt === attempt));
}

/** What has become of an importer that had taken all groups. */
export function standingOf(statuses: Statuses, importer: string) {
  if (!statuses.every(isFollowing)) return 'opened';
  return statuses.every((status) => ownerOf(status) === importer) ? 'current' : 'replaced';
}
