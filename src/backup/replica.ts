/** One group's store inside a tool. It loads a snapshot and applies entries as a node does. */

import { accelerateCrc32c } from '../base/crc32c.ts';
import { hashToHex } from '../base/hash.ts';
import type { GroupId, Millis } from '../base/units.ts';
import { store } from '../core/apply/step.ts';
import { valueFileName } from '../core/engine/cold/file-format.ts';
import { DamagedValue } from '../core/engine/cold/values.ts';
import {
  BLOCK_HEADER_BYTES,
  decodeHead,
  readBlockHeader,
  type SnapshotHead,
} from '../core/engine/snapshot/format.ts';
import {
  clearStoreOut,
  newStoreOut,
  type StoreEvent,
  type StoreState,
} from '../core/engine/state.ts';
import { ENTRY_HEADER_BYTES, entryIndex, readEntryHeader } from '../core/entry.ts';
import { ringOf } from '../core/router/ring.ts';
import { luaEngine } from '../lua/index.ts';
import { NODE_DEFAULTS } from '../node/config.ts';
import { isTooNew, TOO_NEW, UNKNOWN_TYPE } from '../node/replication/feature-level.ts';
import { openMemory } from '../runtime/memory/open.ts';
import { bestImplementation } from '../runtime/native/choice.ts';
import { snowball } from '../stemmers/snowball.ts';
import { type Progress, sizeText } from '../terminal/progress.ts';
import { type Archive, type Full, inOrder, type LogFile } from './archive.ts';
import { heapWarning, replayEntry } from './entries/guard.ts';
import { BackupError, damaged, expecting, unreadable } from './failure.ts';
import { isOfOtherHistory, otherHistoryText } from './joining.ts';
import { listLogs, openLog, outermost, reachOf, timesIn } from './log-file.ts';
import type { ReadEntry } from './manifest.ts';
import type { Chunks } from './places/place.ts';
import { ReplicaValues, ValueNeeded } from './replica-values.ts';
import { type GroupPlan, stateIn } from './timeline.ts';

const SLICE_BYTES = 1024 * 1024;
/** The work between two looks at the heap: about that of 8,000 keys. */
const SLICE_WORK = 4 * 1024 * 1024;

export const hashText = (state: Pick<SnapshotHead, 'chainHigh' | 'chainLow'>): string =>
  hashToHex(state.chainHigh, state.chainLow);

/** The HEAD block at the start of a snapshot. Null: it is incomplete or invalid. */
export function headIn(bytes: Uint8Array, group: number): SnapshotHead | null {
  const header = bytes.length < BLOCK_HEADER_BYTES ? 'TRUNCATED' : readBlockHeader(bytes, 0);
  if (typeof header === 'string') return null;
  const end = BLOCK_HEADER_BYTES + header.bodyBytes;
  return end > bytes.length ? null : decodeHead(bytes, BLOCK_HEADER_BYTES, end, group as GroupId);
}

/** The entries that lie back to back in `chunk`. Null stands for the first invalid one. */
export function* entriesIn(chunk: Uint8Array): Generator<Uint8Array | null> {
  for (let at = 0; at < chunk.length;) {
    const header = readEntryHeader(chunk, at, chunk.length);
    const end = at + ENTRY_HEADER_BYTES + (header?.bodyBytes ?? chunk.length);
    yield end > chunk.length ? null : chunk.subarray(at, end);
    at = end;
  }
}

/** Uses the native helper, if there is one, for checksums. */
export function useHelper() {
  const { addon } = bestImplementation();
  accelerateCrc32c(addon?.crc32c ?? null);
  return addon;
}

interface Loading {
  /** The folder with the value files that stubs name. */
  readonly directory?: string;
  /** False: the caller will read no value and apply no entry, so large values are checked and dropped. */
  readonly needsValues?: boolean;
}

export class Replica {
  readonly state: StoreState;
  readonly out = newStoreOut();
  readonly values: ReplicaValues;

  constructor(
    group: number,
    expiredPerEntryMax: number = NODE_DEFAULTS.expiredPerEntryMax,
    directory = '',
  ) {
    const { allocate, keyLookup } = openMemory(useHelper());
    const { regionBytes, preimageBytesMax } = NODE_DEFAULTS;
    const scripts = { engine: luaEngine(), ringOf, ran() {}, log() {} };
    const sizes = { regionBytes, expiredPerEntryMax, preimageBytesMax };
    this.state = store.init({ group, allocate, keyLookup, stemmers: snowball, scripts, ...sizes });
    this.values = new ReplicaValues(this.state, directory);
  }

  /** The first chunk has the whole HEAD block. `path` is for messages. */
  static async load(chunks: Chunks, group: number, path: string, how: Loading = {}) {
    let replica: Replica | null = null;
    for await (const bytes of chunks) {
      if (replica === null) {
        replica = new Replica(group, headIn(bytes, group)?.expiredPerEntryMax, how.directory);
        if (how.needsValues === false) replica.values.drop();
        replica.step({ kind: 'load-begin', rebuild: false });
      }
      replica.step({ kind: 'load', bytes: plain(bytes) });
    }
    replica?.step({ kind: 'load-end' });
    const fault = replica === null ? 'TRUNCATED' : replica.out.failed;
    if (fault === null) return replica!;
    if (fault === 'TOO_NEW') throw new BackupError(TOO_NEW.code, `${path}: ${TOO_NEW.detail}`);
    if (fault === 'LACKS_VALUES')
      throw damaged(path, 'names a value file, which only a data directory has');
    if (fault === 'UNKNOWN_TYPE')
      throw new BackupError(UNKNOWN_TYPE.code, `${path}: ${UNKNOWN_TYPE.detail}`);
    throw damaged(path, `has an invalid snapshot of group ${group} (${fault})`);
  }

  /** The entry that was applied last. */
  get lastEntry(): ReadEntry {
    const { config, appliedIndex: index, appliedTerm: term, logTime: stamp } = this.state;
    return { group: config.group, index, term, stamp };
  }

  step(event: StoreEvent): void {
    clearStoreOut(this.out, event.kind === 'resume');
    this.state.budget.spent = 0;
    if (['load', 'load-end', 'apply'].includes(event.kind)) this.values.relieve();
    try {
      store.step(this.state, event, 0 as Millis, this.out);
      // The spent budget stays, so a caller that steps through the commands still gets its pause.
      while (this.state.slab.cold.mustLeave && this.state.paused?.isBetweenCommands === true) {
        this.values.relieve();
        store.step(this.state, { kind: 'resume' }, 0 as Millis, this.out);
      }
    } catch (error) {
      if (!(error instanceof DamagedValue)) throw error;
      throw this.values.faultOf(valueFileName(this.state.config.group, error.file));
    }
    const { awaited } = this.state.slab.cold;
    if (awaited !== null) throw this.values.faultAt(awaited);
  }

  /** Throws BACKUP_DAMAGED unless the entry is the next one of this log. */
  check(entry: Uint8Array | null, path: string): asserts entry is Uint8Array {
    const { appliedIndex, appliedTerm, logTime, config } = this.state;
    const header = entry && readEntryHeader(entry, 0, entry.length);
    const isNext = header?.group === config.group && header.index === appliedIndex + 1;
    if (!isNext || header.term < appliedTerm || header.stamp < logTime) {
      throw damaged(path, `does not continue the log after entry ${appliedIndex}`);
    }
    if (isTooNew(entry!)) throw new BackupError(TOO_NEW.code, `${path}: ${TOO_NEW.detail}`);
  }

  apply(entry: Uint8Array): void {
    this.step({ kind: 'apply', entry, reads: null });
  }

  /** Like `apply`, but names an entry that takes long or fills the heap, while it still can. */
  applyWatched(entry: Uint8Array, progress: Progress): void {
    const { state } = this;
    state.budget.limit = SLICE_WORK;
    this.apply(entry);
    for (let warning: string | null = null; state.paused !== null; this.step({ kind: 'resume' })) {
      progress.show(`applying entry ${state.config.group}:${entryIndex(entry)}`, 0, 0);
      if (warning !== null) continue;
      warning = heapWarning(state, entry);
      if (warning !== null) progress.say(warning);
    }
    state.budget.limit = Number.POSITIVE_INFINITY;
  }

  /** A full snapshot, which has every value. */
  *snapshot(): Generator<Uint8Array> {
    const { config, appliedIndex: index, appliedTerm: term, configuration } = this.state;
    const meta = { group: config.group as GroupId, index, term, configuration: configuration! };
    this.step({ kind: 'snapshot-begin', meta });
    const nextSlice = (bytesMax: number): Uint8Array => {
      this.step({ kind: 'snapshot-slice', bytesMax });
      return this.out.snapshot!;
    };
    if (this.state.slab.cold.stubs > 0) yield* this.values.exported(nextSlice);
    else while (this.state.snapshot !== null) yield nextSlice(SLICE_BYTES);
  }
}

/** A Buffer's `slice` does not copy, and the store relies on that. */
export const plain = ({ buffer, byteOffset, length }: Uint8Array): Uint8Array =>
  new Uint8Array(buffer, byteOffset, length);

export function loadFull(
  full: Full,
  group: number,
  progress: Progress,
  how: Loading = {},
): Promise<Replica> {
  const section = stateIn(full, group);
  let done = 0;
  const chunks = full.read(section, (bytes) => {
    done += bytes;
    progress.show('loading the snapshot', done, section.end - section.start, sizeText);
  });
  return Replica.load(chunks, group, full.path, how).catch((error) => {
    // Opening an index may read a long name from a blob.
    if (how.needsValues === false && error instanceof ValueNeeded)
      return loadFull(full, group, progress);
    throw error;
  });
}

export interface Replay {
  readonly archive: Archive;
  readonly logs: readonly LogFile[];
  readonly progress: Progress;
  /** Applies a checked entry of this log time. False: it stops there. */
  readonly apply: (entry: Uint8Array, time: number) => boolean;
}

/** Goes through the entries that `replica` lacks. If files are merged meanwhile, it reads the new ones. */
export async function replay(replica: Replica, job: Replay): Promise<void> {
  const { state } = replica;
  const end = job.logs.reduce((most, { index }) => Math.max(most, index), 0);
  const neededOf = (logs: readonly LogFile[]): LogFile[] =>
    outermost(logs).filter(({ after, index }) => index > state.appliedIndex && after < end);
  for (let logs = neededOf(job.logs); ;) {
    const gone = await replayFiles(replica, { ...job, logs }, end).catch(
      expecting('BACKUP_NOT_FOUND'),
    );
    if (gone === undefined) return;
    const tried = new Set(logs.map(({ name }) => name));
    logs = neededOf(await listLogs(job.archive, state.config.group));
    const reach = reachOf(logs, state.appliedIndex);
    if (reach < end || logs.every(({ name }) => tried.has(name))) throw gone;
  }
}

async function replayFiles(replica: Replica, job: Replay, end: number): Promise<undefined> {
  const { archive, logs, progress, apply } = job;
  const total = logs.reduce((sum, { bytes }) => sum + bytes, 0);
  let done = 0;
  for await (const { file, path, log, chunks } of inOrder(logs, (it) => openLog(archive, it))) {
    const timeOf = timesIn(log);
    for await (const chunk of chunks) {
      for (const entry of entriesIn(plain(chunk))) {
        if (entry !== null && entryIndex(entry) <= replica.state.appliedIndex) continue;
        replica.check(entry, path);
        if (entryIndex(entry) > end) return;
        const applyNow = (edited: Uint8Array): boolean => apply(edited, timeOf(entry));
        if (!replayEntry(replica.state, entry, archive.omissions ?? null, applyNow)) return;
      }
      const share = (replica.state.appliedIndex - log.after) / (log.index - log.after);
      progress.show('replaying the log', done + Math.round(share * file.bytes), total, sizeText);
    }
    done += file.bytes;
  }
}

/** The plan's newest snapshot that is not damaged, and that the plan's log continues. */
export async function loadBase(archive: Archive, plan: GroupPlan, progress: Progress) {
  const load = async (base: Full): Promise<Replica> => {
    const loaded = await loadFull(base, plan.group, progress);
    if (!(await isOfOtherHistory(loaded.lastEntry, archive, plan.logs))) return loaded;
    const advice = 'To restore that backup, name its file instead of the place';
    throw new BackupError('BACKUP_NOT_FOUND', `${otherHistoryText(base.path)}. ${advice}`);
  };
  let replica: Replica | BackupError | null = null;
  for (const base of plan.bases) {
    if (replica !== null) progress.say(`note: ${replica.detail}; trying an older snapshot`);
    replica = await load(base).catch(unreadable);
    if (replica instanceof Replica) break;
  }
  if (!(replica instanceof Replica)) throw replica;
  return replica;
}

/** A group as it was at the plan's time. */
export async function replicaAt(archive: Archive, plan: GroupPlan, progress: Progress) {
  const loaded = await loadBase(archive, plan, progress);
  const apply = (entry: Uint8Array, time: number): boolean => {
    if (time <= plan.time) loaded.applyWatched(entry, progress);
    return time <= plan.time;
  };
  await replay(loaded, { archive, logs: plan.logs, progress, apply });
  return loaded;
}
