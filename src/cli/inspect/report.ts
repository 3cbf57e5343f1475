/** What `kv inspect` finds in a directory. It applies no entry, so no entry can make it fail. */
import {
  type Directory,
  type Survivor,
  snapshotsOf,
  valueFilesOf,
} from '../../backup/directory.ts';
import { hashText } from '../../backup/replica.ts';
import { getU64, isSafeU64 } from '../../base/bytes.ts';
import { requestsOf } from '../../core/apply/entry-summary.ts';
import type { SnapshotHead } from '../../core/engine/snapshot/format.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, readEntryHeader } from '../../core/entry.ts';
import { decodeConfiguration } from '../../core/members.ts';
import { decodeFormation } from '../../core/settings.ts';
import { DATABASES, type Member, OPERATION } from '../../core/types.ts';
import { timeText } from '../../terminal/time.ts';

const KINDS = ['commands', 'configuration', 'formation'] as const;

export type NodeReport = ReturnType<typeof nodeReport>;
export type GroupReport = ReturnType<typeof groupReport>;
export type EntryReport = ReturnType<typeof entryReport>;

export function nodeReport({ path, node, store, cluster, isDamaged, isSetBack }: Directory) {
  return { type: 'node', path, node, store, cluster, isDamaged, isSetBack } as const;
}

export function groupReport(survivor: Survivor) {
  const { group, hardState, snapshotIndex, lastIndex, lastTerm } = survivor;
  const snapshots = snapshotsOf(survivor).map(({ head, ...file }) => ({
    ...file,
    head: head && headReport(head),
  }));
  const vote = { term: hardState.term, votedFor: hardState.votedFor?.id ?? null };
  const files = { snapshots, valueFiles: valueFilesOf(survivor) };
  return { type: 'group', group, ...vote, snapshotIndex, lastIndex, lastTerm, ...files } as const;
}

/** The head's settings also hold the seed of the hash tables, which is a secret. */
function headReport(head: SnapshotHead) {
  const { meta, databaseKeys, etcdKeys, revision, settings } = head;
  return {
    term: meta.term,
    time: timeText(head.logTime - head.clockOffset),
    keys: databaseKeys.slice(0, DATABASES).reduce((sum, count) => sum + count, etcdKeys),
    revision,
    featureLevel: settings.featureLevel,
    stateHash: hashText(head),
    voters: idsOf(meta.configuration.voters),
  };
}

const idsOf = (members: readonly Member[]): number[] => members.map(({ id }) => id);

/** The entries from index `first` through `last`. Earlier ones may have set the clock. */
export function* entryReports(survivor: Survivor, range: Record<'first' | 'last', number>) {
  const { snapshotIndex, entries } = survivor;
  const base = snapshotsOf(survivor).find(({ index }) => index === snapshotIndex);
  let clockOffset = base?.head?.clockOffset ?? 0;
  for (const [at, entry] of entries.entries()) {
    const index = snapshotIndex + at + 1;
    if (index > range.last) return;
    for (const { operation, valueAt, valueBytes } of requestsOf(entry)) {
      const setsClock = operation === OPERATION.CLOCK && valueBytes === 8;
      if (setsClock && isSafeU64(entry, valueAt)) clockOffset = getU64(entry, valueAt);
    }
    if (index >= range.first) yield { entry, report: entryReport(entry, clockOffset) };
  }
}

function entryReport(entry: Uint8Array, clockOffset: number) {
  const { group, index, term, stamp, kind } = readEntryHeader(entry, 0, entry.length)!;
  const time = timeText(stamp - clockOffset);
  const content = { bytes: entry.length, kind: KINDS[kind], members: membersIn(entry, kind) };
  return { type: 'entry', group, index, term, time, ...content } as const;
}

function membersIn(entry: Uint8Array, kind: number) {
  if (kind === ENTRY_KIND.COMMANDS) return null;
  const configuration =
    kind === ENTRY_KIND.FORMATION
      ? decodeFormation(entry, ENTRY_HEADER_BYTES, entry.length)?.configuration
      : decodeConfiguration(entry, ENTRY_HEADER_BYTES, entry.length);
  if (!configuration) return null;
  const { voters, outgoing, learners } = configuration;
  return { voters: idsOf(voters), outgoing: idsOf(outgoing), learners: idsOf(learners) };
}
