/**
 * One node's process. It runs the node's driver as an operating system would.
 *
 * 1. Inputs go into a mailbox. After the gather delay, a turn takes up to `turnInputsMax` of them
 *    in arrival order and then calls `turn` once. A completion that the driver lets wait plans no turn.
 * 2. A turn also runs shortly after the node's monotonic clock reaches its deadline.
 * 3. A turn uses CPU time, and may wait for the disk. The next turn starts after that. The
 *    frames that it sends after a sync leave when that sync would have ended.
 * 4. A crash drops the driver and disables its ports at once, even in the middle of a turn.
 * 5. A paused process does nothing. Time advances and its mailbox fills.
 * 6. Bytes from a client are valid until the end of the turn that took them. Then they are
 *    poisoned.
 * 7. An exception from the driver stops the process and is always reported as a failure.
 * 8. Most processes have a reader (reader.ts). It goes on while only the core is stalled.
 */

import { InvariantViolation } from '../../src/base/assert.ts';
import { type Millis, NEVER, type NodeId } from '../../src/base/units.ts';
import { NO_ACCESS } from '../../src/node/clients/logins.ts';
import type { NodeDriver, NodeEvent, NodePorts } from '../../src/node/contract.ts';
import type { BlockingDiskPort } from '../../src/ports/disk.ts';
import { snowball } from '../../src/stemmers/snowball.ts';
import type { Clock } from './clock.ts';
import type { ProcessKnobs } from './config.ts';
import type { CrashKind, SimulatedDisk } from './disk.ts';
import type { DiskCopy } from './disk-names.ts';
import { simulatedEtcdFiles } from './etcd-files.ts';
import { type Failure, type FaultLedger, LateViolation } from './faults.ts';
import { SimulatedKeyLookup } from './key-lookup.ts';
import type { SimulatedNet } from './net.ts';
import { answerTo, TOKENS } from './passwords.ts';
import { netBehind, type ReaderObserver, SimulatedReader } from './reader.ts';
import type { Scheduler } from './scheduler.ts';
import { SIMULATED_SCRIPTS } from './scripts.ts';
import type { Stream } from './streams.ts';
import { eventKind } from './trace.ts';

const TURN_EVENT = eventKind('turn');
const WAKE_EVENT = eventKind('wake');
const RESUME_EVENT = eventKind('resume');
const PASSWORD_EVENT = eventKind('password');
const PASSWORD_DELAY = { min: 100, spread: 100_000, max: 600_000 };
const FAILED_LOGIN_US = 500_000;
const POISON_BYTE = 0xdb;

export interface ProcessOptions {
  readonly node: NodeId;
  readonly scheduler: Scheduler;
  readonly clock: Clock;
  readonly disk: SimulatedDisk;
  readonly net: SimulatedNet;
  readonly knobs: ProcessKnobs;
  readonly faults: FaultLedger;
  /** Turn timing, the entropy port, crashes and the reader use separate streams. */
  readonly timingStream: Stream;
  readonly entropyStream: Stream;
  readonly crashStream: Stream;
  readonly readerStream: Stream;
  readonly newDriver: (node: NodeId, ports: NodePorts, incarnation: number) => NodeDriver;
  readonly fail: (failure: Failure) => void;
}

export type ProcessState = 'stopped' | 'running' | 'paused' | 'failed';

export class SimulatedProcess {
  readonly options: ProcessOptions;
  private driver: NodeDriver | null = null;
  private mailbox: NodeEvent[] = [];
  private state: ProcessState = 'stopped';
  /** Counts starts and stops. Events from an older epoch are ignored. */
  private epoch = 0;
  private incarnations = 0;
  /** Checkers read cold values too, but only between turns. */
  isInTurn = false;
  private isTurnPlanned = false;
  private wakeAtUs = NEVER as number;
  /** The driver's last reported deadline, on its own clock. */
  dueAt: Millis = NEVER;
  private busyUntilUs = 0;
  private slownessPermille = 1_000;
  private pauses = 0;
  private pausedAtUs = 0;
  private isSuspended = false;
  private isStalled = false;
  /** Null while the process is down, or has none. */
  reader: SimulatedReader | null = null;
  newReaderObserver: (() => ReaderObserver) | null = null;
  private readonly pastPauses: { readonly fromUs: number; readonly untilUs: number }[] = [];
  /** Called for every input, in order. This is enough to replay the node. */
  onInput: ((event: NodeEvent) => void) | null = null;
  onTurn: ((nowMs: number, wallMs: number) => void) | null = null;
  /** Called after each turn that the node survived; for online checks. */
  afterTurn: (() => void) | null = null;
  /** Called before a crash drops the driver. */
  onCrash: (() => void) | null = null;

  constructor(options: ProcessOptions) {
    this.options = options;
    options.clock.onChange = () => this.planWake();
  }

  status(): ProcessState {
    return this.state;
  }

  /** The running driver; null while there is none. */
  current(): NodeDriver | null {
    return this.driver;
  }

  /** How many times the process has been started. */
  incarnation(): number {
    return this.incarnations;
  }

  start(): void {
    if (this.driver !== null) return;
    const { node, net, disk, newDriver } = this.options;
    const epoch = ++this.epoch;
    this.state = 'running';
    this.incarnations++;
    this.busyUntilUs = 0;
    disk.deliver = (completion) => this.accept({ kind: 'disk', completion });
    const reader = this.newReader(epoch);
    this.reader = reader;
    const isMade = this.guarded(() => {
      const driver = newDriver(node, this.ports(epoch), this.incarnations);
      if (epoch === this.epoch) this.driver = driver;
    });
    if (!isMade || epoch !== this.epoch) return;
    net.up(node, (event) => (reader === null ? this.accept(event) : reader.accept(event)));
    this.planTurn();
  }

  /** Stops the node with a power failure or a kill. Durable data survives. */
  crash(kind: CrashKind): void {
    const { node, disk, faults, clock, crashStream } = this.options;
    if (this.driver !== null) this.onCrash?.();
    this.stop('stopped');
    disk.crash(kind);
    if (kind === 'power') clock.reboot(crashStream.below(1_000_000));
    faults.count(kind === 'power' ? 'crash-power' : 'crash-process', node);
  }

  /** Draws a crash kind at this world's rates. */
  drawCrashKind(): CrashKind {
    const { crashStream, knobs } = this.options;
    return crashStream.permille(knobs.processCrashPermille) ? 'process' : 'power';
  }

  /** Crashes the node and swaps in an empty disk. Returns a function that restores the old one. */
  wipe(): () => void {
    this.crash('power');
    this.options.faults.count('wipe', this.options.node);
    return this.options.disk.wipe();
  }

  /** Crashes the node and puts its disk back to an earlier `disk.copy()`. */
  putBack(copy: DiskCopy): void {
    this.crash('power');
    this.options.faults.count('disk-put-back', this.options.node);
    this.options.disk.putBack(copy);
  }

  /** Stops the process without killing it, until `resume` or for `forUs`. */
  pause(forUs: number | null): void {
    if (this.state !== 'running') return;
    this.state = 'paused';
    this.pausedAtUs = this.options.scheduler.nowUs();
    const pause = ++this.pauses;
    this.options.faults.count('pause', this.options.node);
    if (forUs === null) return;
    this.options.scheduler.after(forUs, RESUME_EVENT, this.options.node, () => {
      if (pause === this.pauses) this.resume();
    });
  }

  /**
   * Suspends the host: pauses the process and its monotonic clock. The wall clock keeps running.
   */
  suspend(forUs: number | null): void {
    if (this.state !== 'running') return;
    this.options.clock.freeze('monotonic');
    this.isSuspended = true;
    this.pause(forUs);
  }

  /** Pauses only the core's thread, as a long turn would. The reader goes on. */
  stall(forUs: number | null): void {
    if (this.state !== 'running') return;
    this.isStalled = true;
    this.pause(forUs);
  }

  resume(): void {
    if (this.state !== 'paused') return;
    this.endSuspension();
    this.state = 'running';
    this.pauses++;
    this.pastPauses.push({ fromUs: this.pausedAtUs, untilUs: this.options.scheduler.nowUs() });
    this.planTurn();
    this.reader?.wakeSoon();
  }

  private endSuspension(): void {
    if (this.isSuspended) this.options.clock.thaw('monotonic');
    this.isSuspended = false;
    this.isStalled = false;
  }

  /** How long the process was paused in the last `spanUs`. It must be running now. */
  pausedUs(spanUs: number): number {
    const sinceUs = this.options.scheduler.nowUs() - spanUs;
    let us = 0;
    for (const { fromUs, untilUs } of this.pastPauses) {
      us += Math.max(0, untilUs - Math.max(fromUs, sinceUs));
    }
    return us;
  }

  /** From now on turns take `permille` thousandths of their time; 1,000 is normal. */
  slow(permille: number): void {
    this.slownessPermille = permille;
    if (permille > 1_000) this.options.faults.count('slow-cpu', this.options.node);
  }

  /** Stops the driver after an error and reports the failure. */
  fail(error: unknown): void {
    const { node, scheduler, fail } = this.options;
    const isOurs = error instanceof InvariantViolation;
    const isError = error instanceof Error;
    this.stop('failed');
    this.options.disk.crash('power');
    fail({
      timeUs: error instanceof LateViolation ? error.sinceUs : scheduler.nowUs(),
      node,
      checker: isOurs ? error.checker : 'internal',
      message: isError ? error.message : String(error),
      stack: isError ? (error.stack ?? '') : '',
    });
  }

  private stop(state: ProcessState): void {
    const wasUp = this.driver !== null;
    this.endSuspension();
    this.epoch++;
    this.pauses++;
    this.state = state;
    this.driver = null;
    this.reader = null;
    this.mailbox = [];
    this.isTurnPlanned = false;
    this.wakeAtUs = NEVER;
    this.options.disk.deliver = null;
    if (wasUp) this.options.net.down(this.options.node);
  }

  /** Puts an input into the mailbox. */
  accept(event: NodeEvent): void {
    if (this.driver === null) return;
    const isDroppable = event.kind === 'gossip' || event.kind === 'peer-frame';
    if (isDroppable && this.mailbox.length >= this.options.knobs.backlogMax) {
      this.options.faults.count('backlog-loss', this.options.node);
      return;
    }
    this.mailbox.push(event);
    if (event.kind === 'disk' && this.driver.canWait?.(event.completion) === true) return;
    this.planTurn();
  }

  private planTurn(): void {
    if (this.isTurnPlanned || this.state !== 'running') return;
    const { scheduler, timingStream, knobs, node } = this.options;
    const epoch = this.epoch;
    this.isTurnPlanned = true;
    const readyUs = Math.max(scheduler.nowUs(), this.busyUntilUs);
    scheduler.at(readyUs + timingStream.delay(knobs.gather), TURN_EVENT, node, () => {
      if (epoch !== this.epoch) return;
      this.isTurnPlanned = false;
      if (this.state === 'running') this.turn();
    });
  }

  private turn(): void {
    const { clock, scheduler, timingStream, knobs } = this.options;
    const epoch = this.epoch;
    const costUs = Math.floor((timingStream.delay(knobs.turnCost) * this.slownessPermille) / 1_000);
    this.busyUntilUs = scheduler.nowUs() + Math.max(1, costUs);
    const taken = this.take(knobs.turnInputsMax);
    const isDone = this.guarded(() => this.drive(taken, epoch));
    poison(taken);
    if (!isDone || epoch !== this.epoch) return;
    scheduler.note(taken.length ^ (clock.wallMs() | 0));
    this.afterTurn?.();
    if (epoch !== this.epoch) return;
    if (this.mailbox.length > 0) this.planTurn();
    this.planWake();
  }

  /** The oldest inputs, up to `inputsMax`. */
  private take(inputsMax: number): NodeEvent[] {
    if (this.mailbox.length > inputsMax) return this.mailbox.splice(0, inputsMax);
    const all = this.mailbox;
    this.mailbox = [];
    return all;
  }

  private drive(inputs: readonly NodeEvent[], epoch: number): void {
    const { clock } = this.options;
    for (const event of inputs) {
      this.onInput?.(event);
      this.driver?.input(event);
      if (epoch !== this.epoch) return;
    }
    const nowMs = clock.monotonicMs();
    const wallMs = clock.wallMs();
    this.onTurn?.(nowMs, wallMs);
    this.isInTurn = true;
    try {
      this.driver?.turn(nowMs, wallMs);
    } finally {
      this.isInTurn = false;
    }
  }

  /** Schedules a turn for the node's deadline. */
  private planWake(): void {
    const { clock, scheduler, timingStream, knobs, node } = this.options;
    this.dueAt = this.deadline();
    const dueUs = clock.virtualTimeOf(this.dueAt);
    if (dueUs === NEVER) return;
    const noticedUs = Math.max(dueUs, this.busyUntilUs) + timingStream.delay(knobs.timerLateness);
    if (this.wakeAtUs <= noticedUs && this.wakeAtUs > scheduler.nowUs()) return;
    const epoch = this.epoch;
    this.wakeAtUs = noticedUs;
    scheduler.at(noticedUs, WAKE_EVENT, node, () => {
      if (epoch !== this.epoch || this.wakeAtUs !== noticedUs) return;
      this.wakeAtUs = NEVER;
      this.wake();
    });
  }

  /** Starts a turn, or sets the timer again if the deadline has moved. */
  private wake(): void {
    if (this.deadline() <= this.options.clock.monotonicMs()) this.planTurn();
    else this.planWake();
  }

  private deadline(): Millis {
    let deadline = NEVER;
    this.guarded(() => {
      if (this.driver !== null) deadline = this.driver.deadline();
    });
    return deadline;
  }

  /** If `run` throws, fails the process and returns false. */
  private guarded(run: () => void): boolean {
    try {
      run();
      return true;
    } catch (error) {
      this.fail(error);
      return false;
    }
  }

  private newReader(epoch: number): SimulatedReader | null {
    const { node, scheduler, clock, net, knobs, readerStream } = this.options;
    if (!readerStream.permille(knobs.readerPermille)) return null;
    const isAlive = (): boolean => epoch === this.epoch;
    return new SimulatedReader({
      node,
      scheduler,
      clock,
      stream: readerStream.fork(),
      net: net.port(node, isAlive),
      wakeDelay: knobs.gather,
      observer: this.newReaderObserver?.() ?? null,
      isRunning: () => isAlive() && (this.state === 'running' || this.isStalled),
      deliver: (event) => {
        if (isAlive()) this.accept(event);
      },
      guarded: (run) => this.guarded(run),
    });
  }

  private blockingDisk(isAlive: () => boolean): BlockingDiskPort {
    const { disk, net, node } = this.options;
    return {
      lastSyncMicros: () => disk.lastSyncMicros(),
      writeNow: (write) => {
        this.reader?.interleave();
        const code = isAlive() ? disk.writeNow(write) : null;
        if (code === null) return null;
        this.busyUntilUs = Math.max(this.busyUntilUs, disk.blocksUntilUs);
        net.peers.holdUplink(node, disk.blocksUntilUs);
        return code;
      },
    };
  }

  private ports(epoch: number): NodePorts {
    const { net, disk, node, knobs, entropyStream } = this.options;
    const isAlive = (): boolean => epoch === this.epoch;
    const { reader } = this;
    const port = net.port(node, isAlive);
    let allocated = 0;
    return {
      net: reader === null ? port : netBehind(reader, port),
      reader,
      disk: {
        submit(ticket, operation) {
          if (isAlive()) disk.submit(ticket, operation);
          reader?.interleave();
        },
        freeBytes: () => (isAlive() ? disk.freeBytes() : 0),
      },
      blockingDisk: knobs.syncsInTurn === true ? this.blockingDisk(isAlive) : null,
      values: {
        readNow: (file, offset, into) => disk.readNow(file, offset, into, this.isInTurn),
        close() {},
      },
      entropy: { word: () => (isAlive() ? entropyStream.word() : 0) },
      stemmers: snowball,
      scripts: SIMULATED_SCRIPTS,
      etcdFiles: simulatedEtcdFiles((event) => {
        if (isAlive()) this.accept(event);
      }),
      access: {
        ...NO_ACCESS,
        ...TOKENS,
        audited: knobs.keepsTrail === true ? () => {} : null,
        checkPasswords: (job) => {
          const { scheduler, timingStream } = this.options;
          const answer = answerTo(job);
          const delayUs =
            answer?.length === 0 ? FAILED_LOGIN_US : timingStream.delay(PASSWORD_DELAY);
          const doneUs = scheduler.nowUs() + delayUs;
          scheduler.at(doneUs, PASSWORD_EVENT, node, () => {
            if (isAlive()) this.accept({ kind: 'passwords', connection: job.connection, answer });
          });
        },
      },
      memory: {
        allocate(bytes) {
          reader?.interleave();
          allocated += bytes;
          if (allocated > knobs.memoryBytesMax) throw new RangeError('out of memory');
          return new Uint8Array(bytes);
        },
        keyLookup: node % 2 === 0 ? null : new SimulatedKeyLookup(),
      },
    };
  }
}

/** Overwrites received client bytes, so that a node that kept a view of them reads garbage. */
function poison(taken: readonly NodeEvent[]): void {
  for (const event of taken) if (event.kind === 'received') event.bytes.fill(POISON_BYTE);
}
