/**
 * The values of a tool's store that lie in files: in those of a node's directory, and in scratch files.
 *
 * 1. Whenever the store has grown by its budget, all values that can leave go to scratch files.
 * 2. Scratch files have no name, so they vanish with the process, or when the store is collected.
 * 3. A standby runs for months, so a scratch file that is mostly garbage is emptied and closed.
 * 4. Without room for scratch files, the values stay in memory. A node's files are only read.
 * 5. The values of a snapshot that exceeds the budget go straight to scratch files. A load that
 *    needs no values keeps only their CRCs.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { attempt } from '../base/attempt.ts';
import { locateValue, valueText } from '../core/engine/cold/damage.ts';
import { makeBlock, planExport } from '../core/engine/cold/export.ts';
import { Batch, gather, mayLeave, stubFor } from '../core/engine/cold/spill.ts';
import { Sweep } from '../core/engine/cold/sweep.ts';
import { idOfRecord, type ValueId } from '../core/engine/cold/value-id.ts';
import type { Damage, ValueFile } from '../core/engine/cold/values.ts';
import type { StoreState } from '../core/engine/state.ts';
import { UNIT_BYTES } from '../core/engine/table/blocks.ts';
import { freeSome } from '../core/engine/table/reclaim.ts';
import type { RecordView } from '../core/engine/table/record.ts';
import type { Table } from '../core/engine/table/table.ts';
import { coldBytes } from '../core/engine/totals.ts';
import { NODE_DEFAULTS } from '../node/config.ts';
import { freeBytesOf } from '../runtime/disk/free-space.ts';
import { makeTemporaryFolder } from '../runtime/disk/temporary-folder.ts';
import { ValueReads } from '../runtime/disk/value-reads.ts';
import { type Progress, sizeText } from '../terminal/progress.ts';
import { escapeControls } from '../terminal/quoting.ts';
import { BackupError, damaged } from './failure.ts';
import { readAt } from './spooled-pages.ts';

const MIB = 1024 * 1024;
/** The budget of all groups together, and the least sizes of a full scratch file and of its values. Tests lower them. */
export const SCRATCH = {
  budgetBytes: 64 * MIB,
  fileBytes: 64 * MIB,
  valueBytesMin: NODE_DEFAULTS.coldValueBytesMin,
};
const PIECE_BYTES = MIB;
/** Files grow with the data, so that they need few descriptors. An offset has 32 bits. */
const FILES_WANTED = 64;
const FILE_BYTES_MAX = 2048 * MIB;
/** A node may share the disk, and needs this much. */
const FREE_BYTES_MIN = 1024 * MIB;

const OPEN_FILES = new FinalizationRegistry<() => void>((close) => close());

/** It is a function of its own so that the result does not keep a store alive. */
const closerOf = (scratch: Map<string, number>, reads: ValueReads) => (): void => {
  for (const fd of scratch.values()) fs.closeSync(fd);
  reads.closeAll();
};

export class ReplicaValues {
  readonly #state: StoreState;
  readonly #directory: string;
  /** The descriptors of the scratch files, by the names that the store has for them. */
  readonly #scratch = new Map<string, number>();
  #folder = '';
  #appending: ValueFile | null = null;
  /** The values that have stubs since the last `relieve`, and are not written yet. */
  #loaded: Batch | null = null;
  /** The stubs of dropped values name this file, which does not exist. */
  #dropped: ValueFile | null = null;
  /** The least that the store has taken in memory since its values last left. */
  #lowBytes = 0;
  /** What it has read of cold values since it was last relieved. Writes may have brought those back. */
  #readBytes = 0;
  #hasWarned = false;

  /** `directory` is that of the node whose snapshot the store will load, or empty. */
  constructor(state: StoreState, directory: string) {
    this.#state = state;
    this.#directory = directory;
    const { cold } = state.slab;
    const reads = new ValueReads(directory);
    const names = directory === '' ? [] : fs.readdirSync(directory);
    const sizeOf = (name: string) => attempt(() => fs.statSync(join(directory, name)).size) ?? 0;
    cold.open(
      names.filter((it) => it.endsWith('.values')).map((name) => ({ name, bytes: sizeOf(name) })),
    );
    cold.onRead = (bytes) => {
      this.#readBytes += bytes;
      cold.mustLeave = 4 * this.#readBytes > SCRATCH.budgetBytes;
    };
    cold.stubOf = (table, record) => this.#stubOf(table, record);
    cold.mayLackFiles = directory !== '';
    cold.readNow = (file, offset, into) => {
      const fd = this.#scratch.get(file);
      if (file === this.#dropped?.name) return false;
      if (fd === undefined) return reads.readNow(file, offset, into);
      return attempt(() => fs.readSync(fd, into, 0, into.length, offset)) === into.length;
    };
    OPEN_FILES.register(cold, closerOf(this.#scratch, reads));
  }

  /** Makes the next load drop the values that could leave memory. Reading one of them throws `ValueNeeded`. */
  drop(): void {
    this.#dropped = this.#state.slab.cold.addFile();
  }

  /** Rule 1. It invalidates all views of the store, which must not be running a command. */
  relieve(): void {
    const { slab, loading, paused } = this.#state;
    this.#writeLoaded();
    this.#readBytes = 0;
    slab.cold.mustLeave = false;
    const usedBytes = slab.usedUnits * UNIT_BYTES;
    this.#lowBytes = Math.min(this.#lowBytes, usedBytes);
    // A lap visits the keys too, so laps become rarer as those grow.
    const growthMax = Math.max(this.#budgetBytes, this.#lowBytes / 8);
    if (usedBytes - this.#lowBytes < growthMax) return;
    const { valueBytesMin } = SCRATCH;
    const limits = { valueBytesMin, bytesMax: PIECE_BYTES, visitsMax: Number.POSITIVE_INFINITY };
    try {
      if (loading === null && paused === null) this.#collectGarbage();
      do this.#write((batchOf) => gather(this.#state, batchOf, limits));
      while (slab.hand !== 0);
    } catch (error) {
      this.#warn(error);
    }
    this.#lowBytes = slab.usedUnits * UNIT_BYTES;
  }

  get #budgetBytes(): number {
    const { settings, loading } = this.#state;
    return SCRATCH.budgetBytes / ((settings ?? loading?.head?.settings)?.groupCount ?? 1);
  }

  /** Rule 4. It throws any other error again. */
  #warn(error: unknown): void {
    if (!(error instanceof NoRoom)) throw error;
    const advice = 'Set TMPDIR to a folder with room for the data';
    const warning = `warning: values stay in memory, because ${error.message}. ${advice}\n`;
    if (!this.#hasWarned) process.stderr.write(warning);
    this.#hasWarned = true;
  }

  /** Rule 5. */
  #stubOf(table: Table, record: RecordView): number {
    const { slab, loading } = this.#state;
    if (loading === null || record.valueBytes < SCRATCH.valueBytesMin) return 0;
    if (!mayLeave(table, record)) return 0;
    if (this.#dropped !== null)
      return stubFor(slab, record, { file: this.#dropped.number, offset: 0 });
    if (this.#hasWarned || loading.head!.logicalBytes <= this.#budgetBytes) return 0;
    try {
      this.#loaded ??= this.#newBatch();
      return stubFor(slab, record, this.#loaded.add(table, record));
    } catch (error) {
      this.#warn(error);
      return 0;
    }
  }

  #writeLoaded(): void {
    try {
      if (this.#loaded !== null) this.#store(this.#loaded);
    } catch (error) {
      this.#warn(error);
      this.#loaded!.takeBack();
    }
    this.#loaded = null;
  }

  /** Reads the node's files, and returns the values that the store needs of them and that are damaged. */
  findDamaged(progress: Progress): ValueId[] {
    const files = [...this.#state.slab.cold.files.values()].filter(
      ({ name, liveBytes }) => liveBytes > 0 && !this.#scratch.has(name),
    );
    const total = files.reduce((sum, { bytes }) => sum + bytes, 0);
    let done = 0;
    return files.flatMap((file) => {
      done += file.bytes;
      progress.show('checking the value files', done, total, sizeText);
      return this.#sweep(file, false);
    });
  }

  /** Returns null if the store has no good copy of this value. */
  copyOf(id: ValueId): Uint8Array | null {
    const record = locateValue(this.#state, id)?.record;
    if (record === undefined) return null;
    return attempt(() => {
      if (record.isCold) this.#state.slab.cold.borrow(record);
      return record.bytes.slice(record.valueAt, record.valueAt + record.valueBytes);
    });
  }

  /** The full snapshot that the slices of a snapshot with stubs stand for. */
  *exported(nextSlice: (bytesMax: number) => Uint8Array): Generator<Uint8Array> {
    const { group } = this.#state.config;
    const steps = planExport(group, { file: '', offset: 0, length: PIECE_BYTES });
    let step = steps.next();
    while (step.done !== true) {
      const { value } = step;
      if (value.kind === 'block') {
        const bytes = value.bytes ?? makeBlock(value.block, this.#read(value.block.source));
        if (bytes === null) throw this.faultOf(value.block.source.file);
        yield bytes;
      }
      step = value.kind === 'read' ? steps.next(nextSlice(value.length)) : steps.next();
    }
    if (!step.value) throw this.faultOf('');
  }

  /** The error for a store that needs this damaged value. */
  faultAt({ file, id, owner }: Damage): BackupError {
    const { name } = this.#state.slab.cold.files.get(file)!;
    if (this.#scratch.has(name)) return this.faultOf(name);
    const what = `${escapeControls(valueText(id, owner))}, which is damaged in ${join(this.#directory, name)}`;
    return new ValueNeeded('BACKUP_DAMAGED', what);
  }

  faultOf(file: string): BackupError {
    if (file === this.#dropped?.name) return new ValueNeeded('BACKUP_DAMAGED', 'a dropped value');
    if (!this.#scratch.has(file))
      return damaged(join(this.#directory, file), 'has a damaged value');
    return new BackupError('PLACE_FAILED', `a scratch file in ${this.#folder} is damaged`);
  }

  /** Returns fewer bytes at the end of the file, and none after an error. */
  #read({ file, offset, length }: { file: string; offset: number; length: number }): Uint8Array {
    const own = this.#scratch.get(file);
    const fd = own ?? attempt(() => fs.openSync(join(this.#directory, file), 'r'));
    if (fd === null) return new Uint8Array(0);
    const bytes = attempt(() => readAt(fd, offset, length)) ?? new Uint8Array(0);
    if (own === undefined) fs.closeSync(fd);
    return bytes;
  }

  /** Returns the live values whose items are not valid. With `isMoving`, the others leave the file. */
  #sweep(file: ValueFile, isMoving: boolean): ValueId[] {
    // Flushed keys would count as live.
    freeSome(this.#state, Number.POSITIVE_INFINITY);
    const sweep = new Sweep(file);
    while (!sweep.isDone) {
      const read = sweep.nextRead(PIECE_BYTES);
      const bytes = this.#read(read);
      this.#write((batchOf) =>
        sweep.take(this.#state, bytes, read.length, isMoving ? batchOf : null),
      );
    }
    const ids: ValueId[] = [];
    Array.from(sweep.findMissing(this.#state, (stub, at) => ids.push(idOfRecord(stub, at)) === 0));
    sweep.end();
    return ids;
  }

  /** Rule 3. */
  #collectGarbage(): void {
    const { files } = this.#state.slab.cold;
    for (const file of [...files.values()]) {
      const fd = this.#scratch.get(file.name);
      if (fd === undefined || file === this.#appending || 2 * file.liveBytes > file.bytes) continue;
      this.#sweep(file, true);
      if (file.liveBytes > 0) throw this.faultOf(file.name);
      fs.closeSync(fd);
      this.#scratch.delete(file.name);
      files.delete(file.number);
    }
  }

  /** Writes the values that `fill` adds to a batch, and gives them stubs. */
  #write(fill: (batchOf: () => Batch) => unknown): void {
    const batches: Batch[] = [];
    fill(() => (batches[0] ??= this.#newBatch()));
    for (const batch of batches) {
      this.#store(batch);
      batch.adopt(this.#state, Number.POSITIVE_INFINITY);
    }
  }

  #newBatch(): Batch {
    return new Batch(this.#fileWithRoom(), 1.25 * PIECE_BYTES);
  }

  #store(batch: Batch): void {
    const [fd, bytes] = [this.#scratch.get(batch.file.name)!, batch.seal()];
    const written = attempt(() => fs.writeSync(fd, bytes, 0, bytes.length, batch.offset));
    if (written !== bytes.length) throw new NoRoom(`a write in ${this.#folder} has failed`);
  }

  #fileWithRoom(): ValueFile {
    const wanted = Math.max(SCRATCH.fileBytes, coldBytes(this.#state) / FILES_WANTED);
    if (this.#appending === null || this.#appending.bytes >= Math.min(wanted, FILE_BYTES_MAX)) {
      const fd = this.#openScratchFile();
      this.#appending = this.#state.slab.cold.addFile();
      this.#scratch.set(this.#appending.name, fd);
    }
    const freeBytes = attempt(() => freeBytesOf(fs.statfsSync(this.#folder))) ?? 0;
    if (freeBytes < FREE_BYTES_MIN) throw new NoRoom(`${this.#folder} is nearly full`);
    return this.#appending;
  }

  #openScratchFile(): number {
    const { TMPDIR } = process.env;
    // /tmp is often in memory.
    const parents = TMPDIR ? [TMPDIR] : ['/var/tmp', tmpdir(), '.'];
    const folder = attempt(() => makeTemporaryFolder('.apex-kv-', parents));
    if (folder === null) throw new NoRoom(`${parents[0]} cannot be written`);
    this.#folder = dirname(folder);
    const fd = attempt(() => fs.openSync(join(folder, 'values'), 'w+', 0o600));
    fs.rmSync(folder, { recursive: true });
    if (fd === null) throw new NoRoom(`no file can be made in ${this.#folder}`);
    return fd;
  }
}

/** An entry needs a damaged value. Its detail names that value. */
export class ValueNeeded extends BackupError {}

class NoRoom extends Error {}
