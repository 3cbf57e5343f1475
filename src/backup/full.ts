/** Writes a full backup: one snapshot for each group. */

import { setTimeout as sleep } from 'node:timers/promises';
import { crc32c } from '../base/crc32c.ts';
import { HOLDINGS } from '../core/apply/features.ts';
import type { SnapshotHead } from '../core/engine/snapshot/format.ts';
import { incompletenessIn } from '../core/features/follow/public.ts';
import { type FileHeader, readHeader } from '../core/snapshots/file-format.ts';
import { CATALOG_GROUP, DATABASES } from '../core/types.ts';
import { sizeText } from '../terminal/progress.ts';
import type { Account } from '../transfer/account.ts';
import { CatalogScan } from './catalog-scan.ts';
import type { KeyFilter } from './contents.ts';
import { writeEncrypted } from './encryption/full-file.ts';
import { BackupError, expecting } from './failure.ts';
import { FileWriter } from './file.ts';
import { causeText, demandComplete, standbyTextOf } from './incomplete.ts';
import { leaveOutLost, nameLost } from './lost-values.ts';
import type { FullManifest, Mark, ReadEntry } from './manifest.ts';
import { type Chunks, demandListed, type Place } from './places/place.ts';
import { hashText, Replica, useHelper } from './replica.ts';
import type { Source } from './source.ts';

/** Enough for the header of a snapshot file and its HEAD block, with the most members and epochs. */
const START_BYTES = 32 * 1024;
const RETRY_AFTER_MS = 250;

export interface GroupSnapshot {
  /** The store's snapshot. The first piece has the whole HEAD block. */
  readonly pieces: Chunks;
  /** No entry follows the snapshot before this log time. */
  readonly time: number;
}

export interface Written {
  readonly manifest: FullManifest;
  readonly bytes: number;
  /** Which writes of another site the file may lack. Null: the cluster takes writes itself. */
  readonly standby: string | null;
}

export interface FullJob
  extends Pick<
    FullManifest,
    'cluster' | 'origin' | 'incomplete' | 'hasOldUsers' | 'needsCertificate'
  > {
  readonly place: Place;
  readonly name: string;
  readonly groups: number;
  /** Undefined: the command has no such flag. */
  readonly allowsIncomplete?: boolean | undefined;
  /** It runs before the file appears, and may throw. A promise that it returns is awaited. */
  readonly check?: (manifest: FullManifest) => unknown;
}

/** Throws SOURCE_INCOMPLETE before the file appears, if a snapshot has such a state. */
export async function writeFull(
  job: FullJob,
  snapshotOf: (group: number) => Promise<GroupSnapshot>,
): Promise<Written> {
  const { place, name, cluster, origin, incomplete, hasOldUsers, needsCertificate } = job;
  const access = { hasOldUsers, needsCertificate };
  const writer = new FileWriter();
  const groups: FullManifest['groups'][number][] = [];
  const manifest = { kind: 'full' as const, cluster, origin, incomplete, ...access, groups };
  let standby: string | null = null;
  async function* chunks() {
    yield writer.header;
    for (let group = 0; group < job.groups; group++) {
      const { pieces, time } = await snapshotOf(group);
      const catalog = new CatalogScan();
      const section = yield* writer.section(catalog.watch(pieces, group));
      const state = stateOf(catalog.head, time);
      const { lineage } = catalog.head!;
      const hasLineage = origin === 'recover' && lineage.length > 0;
      groups.push({ ...state, ...(hasLineage && { lineage }), ...section });
      const found = incompletenessIn(catalog);
      demandComplete(found, job.allowsIncomplete);
      if (found !== null) manifest.incomplete ??= causeText(found);
      if (group === CATALOG_GROUP) standby = standbyTextOf(catalog);
    }
    await job.check?.(manifest);
    yield writer.end(manifest);
  }
  const bytes = await (place.recipients === undefined
    ? place.write(name, chunks()).then(() => writer.bytes)
    : writeEncrypted(place, name, chunks(), manifest));
  // An archive's head names its snapshots, so a restore notices one that is not listed.
  if (origin !== 'follow') await demandListed(place, name, bytes);
  return { manifest, bytes, standby };
}

function stateOf(head: SnapshotHead | null, time: number) {
  if (head === null) {
    throw new BackupError(
      'WRONG_VERSION',
      "the snapshot is in a format of the nodes' newer version",
    );
  }
  const { group, index, term } = head.meta;
  const counts = [
    ...head.databaseKeys.slice(0, DATABASES),
    ...HOLDINGS.map((it) => it.keysIn?.(head) ?? 0),
  ];
  const keys = counts.reduce((sum, count) => sum + count);
  const times = { time: Math.max(time, head.logTime), offset: head.clockOffset };
  const { tagPatterns, spreadPrefixes } = head.settings.named;
  return {
    group,
    index,
    term,
    stamp: head.logTime,
    ...times,
    keys,
    revision: head.revision,
    hash: hashText(head),
    ...(tagPatterns !== '' && { tagPatterns }),
    ...(spreadPrefixes !== '' && { spreadPrefixes }),
  };
}

export interface Taking {
  readonly source: Source;
  readonly account: Account;
  /** How long to go on trying while no node serves. */
  readonly patienceMs: number;
  readonly signal?: AbortSignal;
  /** A position's verdict does not count then, because it may be about etcd's keys. */
  readonly isOnlyRedis?: true;
  /** Undefined: the command has no such flag. */
  readonly allowsIncomplete?: boolean | undefined;
  /** By group: an entry that the snapshot's history must have. */
  readonly earlier?: readonly ReadEntry[];
  /** Names the lost values of these keys as gaps. A backup keeps their stubs, because an archive's log may continue it. */
  readonly lost?: { readonly wants: KeyFilter | null; readonly isLeftOut: boolean };
}

export function takeFull(
  job: Pick<FullJob, 'place' | 'name' | 'origin' | 'check'>,
  taking: Taking,
): Promise<Written> {
  const { source, allowsIncomplete } = taking;
  const whole = { ...job, cluster: source.cluster, groups: source.groups, allowsIncomplete };
  return patiently(taking, async (snapshotOf) => {
    const needsCertificate = (await source.security()).needsCertificate || undefined;
    return await writeFull({ ...whole, needsCertificate }, snapshotOf);
  });
}

/** Runs `use` again if a node fails. Another node's snapshot has other bytes, so none can be kept. */
export async function patiently<Result>(
  { source, account, patienceMs, signal, allowsIncomplete, isOnlyRedis, earlier, lost }: Taking,
  use: (snapshotOf: (group: number) => Promise<GroupSnapshot>) => Promise<Result>,
): Promise<Result> {
  const { groups } = source;
  let servedAt = performance.now();
  const served = (label: string, done = 0, total = 0): void => {
    servedAt = performance.now();
    account.progress.show(label, done, total, sizeText);
  };
  const snapshotOf = async (group: number): Promise<GroupSnapshot> => {
    const mark = await source.position(group, signal, earlier?.[group]);
    // This spares the node a snapshot that would be refused.
    if (isOnlyRedis !== true && source.incomplete[group] !== null) {
      // The refusal names an API that is complete, and its keys may be in any group.
      for (let other = 0; other < groups; other++) await source.position(other, signal);
      demandComplete(source.incomplete[group]!, allowsIncomplete, source.sparedApi);
    }
    const of = groups > 1 ? ` of group ${group}` : '';
    const bytes = await source.snapshot(
      mark,
      () => served(`a node writes a snapshot${of}`),
      signal,
    );
    const pieces = contentOf(bytes, mark, (...figures) => served(`copying it`, ...figures));
    // The export itself may have found the damage.
    if (lost !== undefined) await source.position(group, signal);
    if (lost === undefined || source.lostValues[group] === 0) return { pieces, time: mark.time };
    // Only a loaded store knows the key of a lost element.
    const replica = await Replica.load(pieces, group, "the node's snapshot");
    nameLost(replica.state, account, lost.wants);
    return {
      pieces: (lost.isLeftOut ? leaveOutLost(replica) : replica).snapshot(),
      time: mark.time,
    };
  };
  useHelper();
  for (let said = ''; ; await sleep(RETRY_AFTER_MS)) {
    const result = await use(snapshotOf).catch(expecting('UNAVAILABLE'));
    if (!(result instanceof BackupError)) return result;
    if (signal?.aborted || performance.now() - servedAt > patienceMs) throw result;
    if (said !== result.detail)
      account.progress.say(`note: ${result.detail.split('. ')[0]}; trying again`);
    said = result.detail;
  }
}

/** The store's snapshot inside a node's file, checked against that file's header. */
export async function* contentOf(
  chunks: AsyncIterable<Buffer>,
  { group, index }: Pick<Mark, 'group' | 'index'>,
  advance: (done: number, total: number) => void,
): AsyncGenerator<Buffer> {
  let header: FileHeader | null = null;
  let start: Buffer = Buffer.alloc(0);
  let [bytes, crc] = [0, 0];
  for await (let chunk of chunks) {
    if (header === null) {
      start = Buffer.concat([start, chunk]);
      const found = readHeader(start);
      if (start.length < (typeof found === 'string' ? START_BYTES : 0)) continue;
      if (typeof found === 'string') break;
      if (start.length < Math.min(START_BYTES, found.fileBytes)) continue;
      header = found;
      chunk = start.subarray(found.bytes.length);
    }
    bytes += chunk.length;
    crc = crc32c(chunk, 0, chunk.length, crc);
    advance(bytes, header.contentBytes);
    yield chunk;
  }
  if (header === null || bytes < header.contentBytes) {
    throw new BackupError('UNAVAILABLE', "the node's snapshot broke off");
  }
  const isWhole = crc === header.contentCrc && !header.hasStubs;
  if (!isWhole || header.meta.group !== group || header.meta.index < index) {
    throw new BackupError('SNAPSHOT_DAMAGED', `the node's snapshot of group ${group} is damaged`);
  }
}
