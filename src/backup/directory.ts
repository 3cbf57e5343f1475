/**
 * Reads a stopped node's data directory, and changes nothing in it.
 *
 * The log's recovery would clear a torn tail and remove dead files. It reads nothing after that, so
 * those operations only have to seem to succeed.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../base/attempt.ts';
import { logIndex, type Millis } from '../base/units.ts';
import { SERVED_LEVEL_MIN } from '../core/capabilities.ts';
import type { DiskCompletion, DiskOperation } from '../core/disk.ts';
import { locateValue, loseValue } from '../core/engine/cold/damage.ts';
import type { ValueId } from '../core/engine/cold/value-id.ts';
import { ColdValues } from '../core/engine/cold/values.ts';
import type { SnapshotHead } from '../core/engine/snapshot/format.ts';
import { entryStamp, isControlEntry } from '../core/entry.ts';
import { decodeIdentity } from '../core/identity/format.ts';
import { IDENTITY_FILE, type Identity } from '../core/identity/state.ts';
import { HEADER_BYTES_MAX, readHeader } from '../core/snapshots/file-format.ts';
import { indexOf, isSnapshotFile, snapshotFile } from '../core/snapshots/names.ts';
import type { GroupLedger } from '../core/wal/ledger.ts';
import { defaultWalConfig, newWalOut } from '../core/wal/state.ts';
import { wal } from '../core/wal/step.ts';
import { levelSetBy } from '../node/replication/feature-level.ts';
import { useOf } from '../runtime/disk/data-directory.ts';
import { type Progress, sizeText } from '../terminal/progress.ts';
import { replayEntry } from './entries/guard.ts';
import type { Omissions } from './entries/omissions.ts';
import { BackupError, damaged, unreadable } from './failure.ts';
import { headIn, plain, Replica } from './replica.ts';

const READ_BYTES = 1024 * 1024;
const NO_BYTES = new Uint8Array(0);

/** One group's log in one directory, up to its first damage. */
export interface Survivor
  extends Pick<GroupLedger, 'group' | 'hardState' | 'snapshotIndex' | 'snapshotTerm'> {
  readonly path: string;
  readonly entries: readonly Uint8Array[];
  readonly lastIndex: number;
  readonly lastTerm: number;
}

export interface Directory {
  readonly path: string;
  readonly node: number;
  readonly store: string;
  readonly cluster: string | null;
  readonly isDamaged: boolean;
  /** A peer has proved that it is an older copy, which lacks what its node had synced later. */
  readonly isSetBack: boolean;
  readonly groups: readonly Survivor[];
}

/** `path` is a node's directory, or a `--wal-dir` that has some. */
export function directoriesIn(path: string): string[] {
  const isNode = (folder: string): boolean => fs.existsSync(join(folder, IDENTITY_FILE));
  const names = reading(path, () => namesIn(path));
  if (names === null) throw new BackupError('BAD_PLACE', `there is no directory ${path}`);
  const inner = names.filter((name) => /^apex-\d+$/.test(name)).map((name) => join(path, name));
  const found = isNode(path) ? [path] : inner.filter(isNode);
  if (found.length > 0) return found;
  throw new BackupError('BAD_PLACE', `${path} is not a node's data directory, and has none`);
}

/** Null: the path is missing, or is a file. */
function namesIn(path: string): string[] | null {
  return fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() ? fs.readdirSync(path) : null;
}

/** Runs the log's recovery until it has finished, or until `isDone`. */
function recoverLog(
  path: string,
  { storeId, hasLog }: Identity,
  keepsEntry: (entry: Uint8Array) => boolean = () => true,
  isDone = () => false,
) {
  const state = wal.init({ ...defaultWalConfig(storeId), hasBegun: hasLog });
  const out = newWalOut();
  wal.step(state, { kind: 'open', keepsEntry }, 0 as Millis, out);
  while (out.recovered === null && !isDone()) {
    if (out.failed !== null)
      throw new BackupError(out.failed.code, `${path}: ${out.failed.detail}`);
    const { ticket, operation } = out.submissions.shift()!;
    const completion = {
      ticket,
      code: 'OK',
      ...reading(path, () => run(path, operation)),
    } as const;
    wal.step(state, { kind: 'disk', completion }, 0 as Millis, out);
  }
  return { ledger: state.ledger, isDamaged: (out.recovered?.damage ?? null) !== null };
}

/**
 * The feature level of a node's stored data, if no node serves at it. Call it before the node starts, whose
 * recovery would change files first. Null also if the directory is in use or unreadable, which the node reports.
 */
export function oldLevelOf(walDirectory: string, id: number): number | null {
  const path = join(walDirectory, `apex-${id}`);
  return attempt(() => (useOf(path) === null ? oldLevelIn(path) : null)) ?? null;
}

/**
 * The highest feature level in the directory's snapshots and log, if a node does not serve at it.
 * Null also if the directory is empty or damaged. It reads no further than to the first served level.
 */
function oldLevelIn(path: string): number | null {
  let level = 0;
  const isServed = (): boolean => level >= SERVED_LEVEL_MIN;
  for (const name of fs.readdirSync(path).filter(isSnapshotFile)) {
    const file = join(path, name);
    const head = headOf(readPart(file, 0, READ_BYTES), fs.statSync(file).size);
    if (typeof head === 'string') return null;
    level = Math.max(level, head.settings.featureLevel);
    if (isServed()) return null;
  }
  const noteLevel = (entry: Uint8Array): boolean => {
    level = Math.max(level, levelSetBy(entry));
    return isControlEntry(entry);
  };
  const { isDamaged } = recoverLog(path, identityIn(path), noteLevel, isServed);
  return isDamaged || level === 0 || isServed() ? null : level;
}

export function readDirectory(path: string): Directory {
  const identity = identityIn(path);
  const { nodeId: node, storeId, clusterId: cluster, isSetBack } = identity;
  const { ledger, isDamaged } = recoverLog(path, identity);
  // Of a group that has moved away, only a position is left.
  const rows = [...ledger.groups.values()].filter(({ isDropped }) => !isDropped);
  const groups = rows.map((row) => survivorOf(path, row));
  return { path, node, store: storeId, cluster, isDamaged, isSetBack, groups };
}

function identityIn(path: string): Identity {
  const file = join(path, IDENTITY_FILE);
  const found = decodeIdentity(reading(file, () => fs.readFileSync(file)));
  if (found.kind === 'identity') return found.identity;
  if (found.kind === 'damaged') throw damaged(file, 'is damaged');
  throw new BackupError('DATA_DIR_TOO_NEW', `${file} has format ${found.version}`);
}

function run(path: string, operation: DiskOperation): Pick<DiskCompletion, 'bytes' | 'files'> {
  if (operation.kind === 'read') {
    const { file, offset, length } = operation;
    return { bytes: readPart(join(path, file), offset, length), files: [] };
  }
  const names = operation.kind === 'list' ? fs.readdirSync(path) : [];
  const files = names.map((name) => ({ name, bytes: fs.lstatSync(join(path, name)).size }));
  return { bytes: NO_BYTES, files };
}

function readPart(file: string, offset: number, length: number): Uint8Array {
  const descriptor = fs.openSync(file, 'r');
  try {
    const bytes = new Uint8Array(length);
    return bytes.subarray(0, fs.readSync(descriptor, bytes, 0, length, offset));
  } finally {
    fs.closeSync(descriptor);
  }
}

function survivorOf(path: string, row: GroupLedger): Survivor {
  const { group, hardState, snapshotIndex, snapshotTerm } = row;
  const entries: Uint8Array[] = [];
  let lastTerm = snapshotTerm;
  for (;;) {
    const entry = row.entries.get(logIndex(snapshotIndex + entries.length + 1));
    if (!entry?.intact || entry.term < lastTerm) break;
    entries.push(plain(entry.bytes!));
    lastTerm = entry.term;
  }
  const lastIndex = snapshotIndex + entries.length;
  return { path, group, hardState, snapshotIndex, snapshotTerm, entries, lastIndex, lastTerm };
}

export interface SnapshotFile {
  readonly file: string;
  readonly index: number;
  readonly bytes: number;
  /** Null: `fault` says why the file cannot be used. */
  readonly head: SnapshotHead | null;
  readonly fault: string | null;
}

/** A group's snapshots, with the one that its log needs. Only the start of each file is read. */
export function snapshotsOf({ path, group, snapshotIndex }: Survivor): SnapshotFile[] {
  const found = reading(path, () => fs.readdirSync(path)).map((name) => indexOf(group, name));
  const indexes = [...new Set([...found, snapshotIndex])].filter((index) => index > 0);
  return indexes
    .sort((left, right) => left - right)
    .map((index) => {
      const file = snapshotFile(group, index);
      if (!found.includes(index)) return { file, index, bytes: 0, head: null, fault: 'is missing' };
      const whole = join(path, file);
      const bytes = reading(whole, () => fs.statSync(whole).size);
      const head = headOf(
        reading(whole, () => readPart(whole, 0, READ_BYTES)),
        bytes,
      );
      const verdict =
        typeof head === 'string' ? { head: null, fault: head } : { head, fault: null };
      return { file, index, bytes, ...verdict };
    });
}

/** The files of a group's values, and how many of them the node has marked as damaged. They are not read. */
export function valueFilesOf({ path, group }: Survivor) {
  const { files } = reading(path, () => run(path, { kind: 'list' }));
  const cold = Object.assign(new ColdValues(), { group });
  cold.open(files);
  const all = [...cold.files.values()];
  const bytes = all.reduce((sum, file) => sum + file.bytes, 0);
  return { count: all.length, bytes, damaged: all.filter((it) => it.isMarked).length };
}

function headOf(start: Uint8Array, fileBytes: number): SnapshotHead | string {
  const header = readHeader(start);
  if (header === 'too-new') return 'has a newer format';
  if (header === 'damaged') return 'has a damaged header';
  if (fileBytes < header.fileBytes) return 'is cut short';
  const head = headIn(start.subarray(header.bytes.length), header.meta.group);
  return head ?? 'is damaged, or has a newer format';
}

/** What a recovery leaves out. */
export interface Selection {
  readonly omissions: Omissions | null;
  /** By the clocks: each log stops before its first entry after this time. Null: none does. */
  readonly time: number | null;
}

/**
 * Applies every selected entry, because a node does not store which of them are committed. A damaged value
 * comes from one of the `others`, or is lost.
 */
export async function replicaOf(
  survivor: Survivor,
  { omissions, time }: Selection,
  progress: Progress,
  others: readonly Survivor[] = [],
): Promise<Replica> {
  const { path, entries } = survivor;
  const replica: Replica = await loadSnapshot(survivor, progress);
  const damagedIds = new Set(replica.values.findDamaged(progress));
  takeCopies(replica, damagedIds, replica);
  for (const other of others) {
    if (damagedIds.size > 0)
      await repairFrom(replica, damagedIds, other, progress).catch(unreadable);
  }
  const apply = (entry: Uint8Array): boolean => {
    replica.applyWatched(entry, progress);
    return true;
  };
  for (const [done, entry] of entries.entries()) {
    const { settings, clockOffset } = replica.state;
    if (time !== null && settings !== null && entryStamp(entry) - clockOffset > time) break;
    replica.check(entry, path);
    if (!replayEntry(replica.state, entry, omissions, apply)) break;
    progress.show('replaying the log', done, entries.length);
  }
  for (const id of damagedIds) if (locateValue(replica.state, id)) loseValue(replica.state, id);
  return replica;
}

async function loadSnapshot(survivor: Survivor, progress: Progress): Promise<Replica> {
  const { path, group, snapshotIndex, snapshotTerm } = survivor;
  const file = join(path, snapshotFile(group, snapshotIndex));
  const replica: Replica =
    snapshotIndex === 0
      ? new Replica(group)
      : await Replica.load(contentOf(file, progress), group, file, { directory: path });
  const { appliedIndex, appliedTerm } = replica.state;
  if (appliedIndex === snapshotIndex && appliedTerm === snapshotTerm) return replica;
  throw damaged(file, 'is not the snapshot that the log continues');
}

/** Looks for the values in another directory's snapshot, and in its later states up to the replica's own. */
async function repairFrom(
  replica: Replica,
  ids: Set<ValueId>,
  other: Survivor,
  progress: Progress,
) {
  const source: Replica = await loadSnapshot(other, progress);
  takeCopies(replica, ids, source);
  for (const entry of other.entries) {
    if (ids.size === 0 || source.state.appliedIndex >= replica.state.appliedIndex) break;
    source.check(entry, other.path);
    source.apply(entry);
  }
  takeCopies(replica, ids, source);
}

/** A replica is its own source for a value whose item is damaged only in its head. */
function takeCopies(replica: Replica, ids: Set<ValueId>, source: Replica): void {
  for (const id of ids) {
    const value = source.values.copyOf(id);
    if (value === null) continue;
    replica.step({ kind: 'repair', id, value });
    replica.values.relieve();
    ids.delete(id);
  }
}

function* contentOf(file: string, progress: Progress): Generator<Uint8Array> {
  if (!fs.existsSync(file)) throw damaged(file, 'is missing');
  const header = readHeader(reading(file, () => readPart(file, 0, HEADER_BYTES_MAX)));
  if (header === 'too-new') throw new BackupError('DATA_DIR_TOO_NEW', `${file} has a newer format`);
  if (header === 'damaged') throw damaged(file, 'has a damaged header');
  for (let at = header.bytes.length; at < header.fileBytes; at += READ_BYTES) {
    yield reading(file, () => readPart(file, at, Math.min(READ_BYTES, header.fileBytes - at)));
    progress.show('loading the snapshot', at, header.fileBytes, sizeText);
  }
}

function reading<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new BackupError('PLACE_FAILED', `cannot read ${path}: ${code}`);
  }
}
