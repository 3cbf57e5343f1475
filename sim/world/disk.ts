/**
 * A simulated disk: one node's data directory, following the contract in src/core/disk.ts.
 *
 * 1. An operation takes full effect when it completes. Until then it may be lost. A data operation
 *    resolves its file at submission, like a file descriptor, or else at completion.
 * 2. `sync` and `write … sync` persist only operations that completed before their submission, and
 *    the write itself.
 * 3. After a crash, the next process run gets no old completions. In a `power` crash, operations in
 *    flight take effect fully, partly or not at all, and each unsynced sector and name may be lost.
 *    In a `process` crash, completed operations stay visible and unsynced.
 * 4. Submitted buffers are frozen. Modifying one is a violation (`frozenCheckEach`).
 * 5. The clock does not advance in a turn. So `writeNow` takes effect at once, and its duration passes
 *    afterwards, while the process does nothing (`blocksUntilUs`).
 *
 * See disk-effects.ts for effects, disk-queue.ts for timing, disk-file.ts for durability and
 * disk-damage.ts for damage to cold data.
 */
import { InvariantViolation } from '../../src/base/assert.ts';
import { crc32c } from '../../src/base/crc32c.ts';
import type { DiskCode, DiskCompletion, DiskFile, DiskOperation } from '../../src/core/disk.ts';
import type { BlockingDiskPort, DiskPort, DiskWrite } from '../../src/ports/disk.ts';
import type { DiskKnobs } from './config.ts';
import { type DamageSite, DiskEffects, type Submission } from './disk-effects.ts';
import type { CopyKind, CrashWeights, SimulatedFile } from './disk-file.ts';
import type { DiskCopy } from './disk-names.ts';
import { DiskQueue, isSync } from './disk-queue.ts';
import type { FaultLedger } from './faults.ts';
import type { Scheduler } from './scheduler.ts';
import type { Stream } from './streams.ts';
import { eventKind, fingerprint } from './trace.ts';

const DISK_EVENT = eventKind('disk');
const GARBLED_PERMILLE = 300;
const BUFFER_MODIFIED = 'a buffer was changed between submission and completion of a write';

/** Only `writeNow` has the last phase, in which the node gets the result. */
export type DiskPhase = 'submitted' | 'before-effect' | 'completed' | 'returned';
export type CrashKind = 'power' | 'process';

export interface DiskOptions {
  readonly node: number;
  readonly scheduler: Scheduler;
  readonly knobs: DiskKnobs;
  readonly faults: FaultLedger;
  /** Latencies, errors and crashes use separate streams, so that they do not affect each other. */
  readonly latencyStream: Stream;
  readonly errorStream: Stream;
  readonly crashStream: Stream;
  /** The fault atlas. False protects the site, for example a quorum's last good copy. */
  readonly mayDamage: (site: DamageSite) => boolean;
  /** Reports a violation by the node. */
  readonly report: (error: unknown) => void;
}

interface Pending extends Submission {
  readonly ticket: number;
  readonly epoch: number;
  readonly submittedUs: number;
  /** The CRC of the written bytes at submission. Null if this operation is not checked. */
  readonly crc: number | null;
}

export class SimulatedDisk implements DiskPort, BlockingDiskPort {
  readonly options: DiskOptions;
  private effects: DiskEffects;
  private submitted = 0;
  readonly queue: DiskQueue;
  private readonly inFlight = new Set<Pending>();
  private epoch = 0;
  private freeKnown = 0;
  private freeKnownUntilUs = -1;
  private syncMicros = 0;
  /** When the last `writeNow` would have returned. */
  blocksUntilUs = 0;
  /** Whether a `writeNow` is running. */
  isBlocking = false;
  /** Called once, in the middle of the next `writeNow`. It may crash the node. */
  duringWriteNow: (() => void) | null = null;
  /** Receives completions. The process sets it on each start. */
  deliver: ((completion: DiskCompletion) => void) | null = null;
  /**
   * A hook for crash points: it may crash the node at any phase of any operation. `code` is null
   * before completion. At `completed` the operation has taken effect, but the node does not know
   * yet.
   */
  onOperation:
    | ((phase: DiskPhase, operation: DiskOperation, code: DiskCode | null) => void)
    | null = null;
  /** The last blocking read has returned wrong bytes. */
  private hasGarbled = false;

  constructor(options: DiskOptions) {
    this.options = options;
    this.queue = new DiskQueue(options.knobs, options.latencyStream);
    this.effects = this.emptyDisk();
  }

  submit(ticket: number, operation: DiskOperation): void {
    const { scheduler, node } = this.options;
    const pending = this.begin(ticket, operation);
    const doneUs = this.queue.reserve(operation, scheduler.nowUs());
    scheduler.at(doneUs, DISK_EVENT, node, () => this.complete(pending));
    this.onOperation?.('submitted', operation, null);
  }

  /** It also returns null after a crash in its middle. */
  writeNow(write: DiskWrite): DiskCode | null {
    const file = this.find(write.file);
    for (const other of this.inFlight) if (other.file === file) return null;
    const pending = this.begin(0, write);
    const reservedUs = this.queue.reserve(write, pending.submittedUs);
    const doneUs = Math.max(reservedUs, this.queue.wakesAtUs());
    this.isBlocking = true;
    this.onOperation?.('submitted', write, null);
    const { duringWriteNow } = this;
    this.duringWriteNow = null;
    duringWriteNow?.();
    const completion = pending.epoch === this.epoch ? this.finish(pending, doneUs) : null;
    this.isBlocking = false;
    if (completion === null) return null;
    this.blocksUntilUs = doneUs;
    this.onOperation?.('returned', write, completion.code);
    return completion.code;
  }

  /**
   * A blocking read of a value file. It takes no time. With `mayFail`, it has the faults of any other
   * read. Without, it is a checker's, and sees the file as it was before any damage.
   */
  readNow(file: string, offset: number, into: Uint8Array, mayFail: boolean): boolean {
    if (!mayFail) {
      const [stored, end] = [this.find(file), offset + into.length];
      const copy = stored?.undamaged;
      const isCopied = copy && end <= copy.length;
      const found = isCopied
        ? copy.subarray(offset, end)
        : stored?.read(offset, into.length, false);
      if (found) into.set(found);
      return found?.length === into.length;
    }
    const operation = { kind: 'read', file, offset, length: into.length, fresh: false } as const;
    const { code, bytes } = this.effects.perform(this.effects.open(operation));
    into.set(bytes);
    // A run has too few blocking reads to meet a misdirected one at the usual rate. The retry
    // is spared, so that only a missing check notices.
    const { knobs, errorStream, faults, node } = this.options;
    const mayGarble = knobs.misdirectedReadPpm > 0 && !this.hasGarbled;
    this.hasGarbled = mayGarble && errorStream.permille(GARBLED_PERMILLE);
    if (this.hasGarbled) {
      faults.count('disk-misdirected-read', node);
      into.fill(0x3f, into.length >>> 1);
    }
    return code === 'OK' && bytes.length === into.length;
  }

  lastSyncMicros(): number {
    return this.syncMicros;
  }

  private begin(ticket: number, operation: DiskOperation): Pending {
    const { scheduler, knobs } = this.options;
    const isWatched = ++this.submitted % knobs.frozenCheckEach === 0;
    const pending: Pending = {
      ...this.effects.open(operation),
      ticket,
      epoch: this.epoch,
      submittedUs: scheduler.nowUs(),
      crc: isWatched ? crcOf(operation) : null,
    };
    if (pending.file !== null && isSync(operation)) pending.file.syncsInFlight++;
    this.inFlight.add(pending);
    return pending;
  }

  freeBytes(): number {
    const now = this.options.scheduler.nowUs();
    if (now >= this.freeKnownUntilUs) {
      this.freeKnown = this.effects.freeBytes();
      this.freeKnownUntilUs = now + this.options.knobs.freeRefreshUs;
    }
    return this.freeKnown;
  }

  /** Operations submitted and not completed. */
  busy(): number {
    return this.inFlight.size;
  }

  /** Crashes the host or the process (rule 3). */
  crash(kind: CrashKind): void {
    const stream = this.options.crashStream;
    this.epoch++;
    const cut = stream.shuffle([...this.inFlight]);
    this.inFlight.clear();
    for (const pending of cut) {
      release(pending);
      if (stream.permille(this.options.knobs.inFlightKeptPermille)) this.cutShort(pending);
    }
    this.queue.reset();
    if (kind === 'power') this.losePower(stream);
  }

  /** Swaps in an empty disk. Returns a function that restores the old one. */
  wipe(): () => void {
    const { effects } = this;
    this.exchange(this.emptyDisk());
    return () => this.exchange(effects);
  }

  /** Copies the files as they are now. It draws no random number, so the run stays the same. */
  copy(kind: CopyKind): DiskCopy {
    return this.effects.directory.copy(kind);
  }

  /** Swaps in a disk with the files of `copy`, which can be used again. The node must be down. */
  putBack(copy: DiskCopy): void {
    const effects = this.emptyDisk();
    effects.directory.fillFrom(copy);
    this.exchange(effects);
  }

  private exchange(effects: DiskEffects): void {
    this.epoch++;
    this.inFlight.clear();
    this.queue.reset();
    this.effects = effects;
    this.freeKnownUntilUs = -1;
  }

  /** Deletes the files whose names have this prefix. Call it while the power is off. */
  lose(prefix: string): void {
    this.effects.directory.lose(prefix);
    this.options.faults.count('disk-files-lost', this.options.node);
  }

  /** From now on every operation takes `permille` thousandths of its time; 1,000 is normal. */
  slow(permille: number): void {
    this.queue.slow(permille);
    if (permille > 1_000) this.options.faults.count('disk-slow', this.options.node);
  }

  /** Nothing completes before `untilUs`. */
  stall(untilUs: number): void {
    this.queue.stall(untilUs);
    this.options.faults.count('disk-stall', this.options.node);
  }

  /** Sets the disk space that other programs use. */
  occupy(bytes: number): void {
    this.effects.occupy(bytes);
  }

  /** Another program takes all free space but `leftBytes`. Unlike `freeBytes`, this goes by the present figure. */
  fillUpTo(leftBytes: number): void {
    this.effects.occupy(0);
    this.effects.occupy(Math.max(0, this.effects.freeBytes() - leftBytes));
  }

  /** Files as programs see them, sorted by name. */
  files(): DiskFile[] {
    return this.effects.files();
  }

  find(name: string): SimulatedFile | null {
    return this.effects.directory.find(name);
  }

  /** Whether name changes fail until the next reboot. */
  isBroken(): boolean {
    return this.effects.directory.isBroken;
  }

  /** The files with this prefix as they would survive the worst crash, sorted by name. */
  durableFiles(prefix: string): { readonly name: string; readonly bytes: Uint8Array }[] {
    const { directory } = this.effects;
    return directory
      .durableNames()
      .filter((name) => name.startsWith(prefix))
      .map((name) => ({ name, bytes: directory.findDurable(name)!.durableBytes() }));
  }

  private complete(pending: Pending): void {
    const { scheduler, node } = this.options;
    if (pending.epoch !== this.epoch) return;
    const wakesAtUs = this.queue.wakesAtUs();
    if (scheduler.nowUs() < wakesAtUs) {
      scheduler.at(wakesAtUs, DISK_EVENT, node, () => this.complete(pending));
      return;
    }
    const completion = this.finish(pending, scheduler.nowUs());
    if (completion !== null) this.deliver?.(completion);
  }

  /** Lets the operation take effect. Null: a hook has crashed the node. */
  private finish(pending: Pending, doneUs: number): DiskCompletion | null {
    const { scheduler } = this.options;
    this.onOperation?.('before-effect', pending.operation, null);
    if (pending.epoch !== this.epoch) return null;
    this.inFlight.delete(pending);
    release(pending);
    if (pending.crc !== null && crcOf(pending.operation) !== pending.crc)
      this.reportModifiedBuffer();
    const { code, bytes, files } = this.effects.perform(pending);
    scheduler.note(fingerprint(bytes) ^ pending.ticket ^ Math.imul(code.length, 0x0100_0193));
    this.onOperation?.('completed', pending.operation, code);
    if (pending.epoch !== this.epoch) return null;
    if (code === 'OK' && isSync(pending.operation)) this.syncMicros = doneUs - pending.submittedUs;
    return { ticket: pending.ticket, code, bytes, files };
  }

  /** Applies an operation in flight at a crash. Half of the writes skip their sync. */
  private cutShort(pending: Pending): void {
    const { operation } = pending;
    const isBareWrite = this.options.crashStream.permille(500) && operation.kind === 'write';
    const reached = isBareWrite
      ? { ...pending, operation: { ...operation, sync: false } }
      : pending;
    this.effects.perform(reached);
  }

  private losePower(stream: Stream): void {
    const weights = this.drawWeights(stream);
    const keptNamesPermille = stream.pick([0, 500, 1_000]);
    for (const file of this.effects.directory.files()) file.losePower(weights, stream);
    this.effects.directory.losePower(stream, stream.permille(600), keptNamesPermille);
  }

  /** One crash in four keeps all, one in four drops all; the others follow the run's weights. */
  private drawWeights(stream: Stream): CrashWeights {
    switch (stream.below(4)) {
      case 0:
        return { keep: 1, drop: 0, garble: 0, reorder: 0 };
      case 1:
        return { keep: 0, drop: 1, garble: 0, reorder: 0 };
      default:
        return this.options.knobs.crash;
    }
  }

  private reportModifiedBuffer(): void {
    this.options.report(new InvariantViolation('state-machine-safety', BUFFER_MODIFIED));
  }

  private emptyDisk(): DiskEffects {
    const { node, knobs, faults, errorStream, mayDamage } = this.options;
    return new DiskEffects({ node, knobs, faults, stream: errorStream, mayDamage });
  }
}

function release(pending: Pending): void {
  if (pending.file !== null && isSync(pending.operation)) pending.file.syncsInFlight--;
}

function crcOf(operation: DiskOperation): number {
  if (operation.kind !== 'write') return 0;
  let crc = 0;
  for (const part of operation.parts) crc = crc32c(part, 0, part.length, crc);
  return crc;
}
