/** What a node's own replicas say about a move. Every node holds group 0, which has the report. */

import { attempt } from '../../base/attempt.ts';
import { readCatalog } from '../../core/engine/catalog.ts';
import {
  followRecordOf,
  incompletenessOf,
  isFenced,
  REPORT_RECORD,
  readFollowReport,
} from '../../core/features/follow/public.ts';
import { hasDiverged } from '../../core/switch-over/history.ts';
import { marksIn, obstaclesIn } from '../../core/switch-over/marks.ts';
import { catalogOf } from '../../runtime/catalog.ts';
import type { Replicas } from '../../runtime/node-facts.ts';
import { KEYS_OF_API, type StandbyView, standbyTroubleOf } from './view.ts';

const UNREPORTED = { source: null, reportAgeMs: null, isSourceUp: false, lagMs: null };

/** FOLLOW APPLY stores any text as a position, so this may not be a list of marks. */
const isDiverged = (position: string): boolean =>
  attempt(() => [...marksIn(position).values()].some(hasDiverged)) ?? false;

/** Tools print the texts on a terminal. */
const obstaclesAt = (positions: readonly string[]) =>
  attempt(() =>
    obstaclesIn(positions.flatMap((it) => [...marksIn(it).values()])).map(
      ({ text, isTolerated }) => ({
        text: text.replace(/\p{Cc}/gu, '?'),
        isTolerated,
      }),
    ),
  ) ?? [];

/** Null: the cluster takes writes. */
export function standbyOf(node: Replicas, now = Date.now()): StandbyView | null {
  const fenced = node.groups.filter(({ store }) => isFenced(store));
  if (fenced.length === 0) return null;
  const catalog = catalogOf(node);
  const records = fenced.map(({ store }) => followRecordOf(store));
  if (records.some(({ phase }) => phase === 'sealed'))
    return { phase: 'sealed', hasDiverged: false, ...UNREPORTED };
  const hasCopy = records.every(({ position }) => position !== '');
  const phase = hasCopy ? 'following' : 'copying';
  const record = catalog && readCatalog(catalog.store, REPORT_RECORD);
  const report = record && readFollowReport(record.value);
  // Every group stores the same API, and the same verdict on the source's history.
  const { api, position } = records[0]!;
  const obstacles = obstaclesAt(records.map((it) => it.position));
  const head = {
    phase,
    ...(api !== 'all' && { api }),
    hasDiverged: isDiverged(position),
    ...(obstacles.length > 0 && { obstacles }),
  } as const;
  if (report === null) return { ...head, ...UNREPORTED };
  return {
    ...head,
    // Tools print the name on a terminal.
    source: Buffer.from(report.source, 'latin1')
      .toString()
      .replace(/\p{Cc}/gu, '?'),
    reportAgeMs: Math.max(0, now - report.reportedAt),
    isSourceUp: report.isSourceUp,
    lagMs: hasCopy && report.currentAt > 0 ? Math.max(0, now - report.currentAt) : null,
  };
}

/** Anyone may read the health pages, so these do not name the source. */
function standbyWarnings(node: Replicas): string[] {
  const view = standbyOf(node);
  if (view === null) return [];
  const reason = view.phase === 'sealed' ? 'is sealed' : 'follows a source';
  const writers = view.api === undefined ? 'writers' : `writers of ${KEYS_OF_API[view.api]}`;
  const trouble = standbyTroubleOf({ ...view, source: null });
  return [
    `READ_ONLY: ${writers} are refused, because this cluster ${reason}`,
    ...(trouble === null ? [] : [`${trouble.code}: ${trouble.detail}`]),
  ];
}

/** A node that is being restored or follows a source stays ready, since the tool must reach it. It warns instead. */
export function restoreWarnings(node: Replicas): string[] {
  const states = node.groups.map(({ store }) => incompletenessOf(store));
  const isClosed = states.includes('awaiting') || states.includes('restoring');
  if (isClosed) return ['RESTORING: clients are refused until a restore ends'];
  return standbyWarnings(node);
}
