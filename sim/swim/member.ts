/**
 * One member of a SWIM-only world: a process that runs the machine, with its own clock.
 *
 * 1. Each start creates a process with fresh state, a new seed and possibly a new address.
 * 2. It ticks when its own clock reaches its deadline.
 * 3. A paused process does nothing, and events wait in a bounded mailbox. On resume it reads the
 *    mailbox and ticks, in random order.
 * 4. A process with blocked input ticks on time, but datagrams wait in the mailbox. This models a
 *    busy host. It is worse than a pause, because the process cannot detect it.
 * 5. All output goes to `observe`, so the oracle sees it before the network does.
 */
import { type ClusterId, millis, NEVER, type NodeId } from '../../src/base/units.ts';
import {
  newSwimOut,
  type Peer,
  type SwimEvent,
  type SwimOut,
  type SwimState,
} from '../../src/core/swim/state.ts';
import { swim } from '../../src/core/swim/step.ts';
import { Clock } from '../world/clock.ts';
import type { Scheduler } from '../world/scheduler.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';
import type { SwimKnobs } from './plan.ts';

const TICK_EVENT = eventKind('swim-tick');
const MAILBOX_MAX = 256;
/** Worlds with more members than this check invariants only on some steps. */
const CHECK_EVERY_STEP_UP_TO = 16;

export type MemberStatus = 'stopped' | 'running' | 'paused';

export interface MemberOptions {
  readonly id: NodeId;
  readonly clusterId: ClusterId;
  readonly knobs: SwimKnobs;
  readonly worldSize: number;
  /** The minimum value of the host's clock when a process starts. */
  readonly uptimeMs: number;
  readonly scheduler: Scheduler;
  readonly stream: Stream;
  readonly observe: (member: SwimMember, event: SwimEvent, out: SwimOut) => void;
}

export class SwimMember {
  readonly id: NodeId;
  readonly clock: Clock;
  address = '';
  status: MemberStatus = 'stopped';
  /** Whether the latest process has announced a leave. */
  hasLeft = false;
  /** Pause time that the current process must exclude from its timeouts. */
  stalledMs = 0;
  /** Whether the process ever paused or left. Its timers may then fire late. */
  hasPausedOrLeft = false;
  /** Changes on each start and stop. Events scheduled in an older epoch are ignored. */
  epoch = 0;
  private readonly options: MemberOptions;
  private machine: SwimState | null = null;
  private mailbox: SwimEvent[] = [];
  private isInputBlocked = false;
  private wakeAtUs = NEVER as number;
  private steps = 0;

  constructor(options: MemberOptions) {
    this.options = options;
    this.id = options.id;
    this.clock = new Clock(() => options.scheduler.nowUs(), 0);
  }

  /** The state of the current process, or of the last one if the member is stopped. */
  get state(): SwimState {
    if (this.machine === null) throw new Error('never started');
    return this.machine;
  }

  nowMs(): number {
    return this.clock.monotonicMs();
  }

  /** Virtual time, which is the same for all members. */
  trueMs(): number {
    return this.options.scheduler.nowUs() / 1_000;
  }

  /** Whether other members should see it as alive. */
  isUp(): boolean {
    return this.status !== 'stopped' && !this.hasLeft;
  }

  /** Starts a new process at `address`. */
  start(peers: readonly Peer[]): void {
    const { id, clusterId, knobs, uptimeMs, stream } = this.options;
    const { address } = this;
    this.epoch++;
    this.status = 'running';
    this.hasLeft = false;
    this.stalledMs = 0;
    this.hasPausedOrLeft = false;
    this.mailbox = [];
    this.isInputBlocked = false;
    this.wakeAtUs = NEVER;
    this.clock.reboot((uptimeMs + stream.below(1_000_000)) * 1_000);
    const seed = [stream.word(), stream.word(), stream.word(), stream.word()];
    this.machine = swim.init({ ...knobs, id, address, clusterId, peers, seed });
    this.planWake();
  }

  /** Sets the counters as if the process had refuted and pinged for a long time. */
  setCounters(incarnation: number, sequence: number): void {
    this.state.incarnation = incarnation;
    this.state.sequence = sequence;
  }

  stop(): void {
    this.epoch++;
    this.status = 'stopped';
    this.mailbox = [];
  }

  pause(): void {
    if (this.status !== 'running') return;
    this.unblockInput();
    this.status = 'paused';
    this.hasPausedOrLeft = true;
  }

  resume(): void {
    if (this.status !== 'paused') return;
    this.status = 'running';
    // The tick was due by the end of the period at the latest. A delay of up to one period does not
    // count as a stall.
    const lateMs = this.nowMs() - this.state.periodEndsAtMs;
    if (lateMs > this.options.knobs.probePeriodMs) this.stalledMs += lateMs;
    const ticksFirst = this.options.stream.permille(500);
    if (ticksFirst) this.tickIfDue();
    this.readMailbox();
    if (!ticksFirst) this.tickIfDue();
  }

  blockInput(): void {
    if (this.status === 'running') this.isInputBlocked = true;
  }

  unblockInput(): void {
    if (!this.isInputBlocked) return;
    this.isInputBlocked = false;
    this.readMailbox();
  }

  private readMailbox(): void {
    const mail = this.mailbox;
    this.mailbox = [];
    for (const event of mail) this.take(event);
  }

  /** Hands an event to the process, or to its mailbox. */
  take(event: SwimEvent): void {
    if (this.status === 'stopped') return;
    const isUnread = this.isInputBlocked && event.kind === 'datagram';
    if (this.status === 'paused' || isUnread) {
      if (this.mailbox.length < MAILBOX_MAX) this.mailbox.push(event);
      return;
    }
    const state = this.state;
    const out = newSwimOut();
    swim.step(state, event, millis(this.nowMs()), out);
    if (event.kind === 'leave') this.hasLeft = true;
    if (event.kind === 'leave') this.hasPausedOrLeft = true;
    if (event.kind === 'join') this.hasLeft = false;
    this.steps++;
    const isSmall = this.options.worldSize <= CHECK_EVERY_STEP_UP_TO;
    if (isSmall || this.steps % 16 === 0) swim.check(state);
    this.options.observe(this, event, out);
    this.planWake();
  }

  private tickIfDue(): void {
    if (swim.deadline(this.state) <= this.nowMs()) this.take({ kind: 'tick' });
    else this.planWake();
  }

  /** Schedules a tick for the deadline. An earlier scheduled tick will reschedule itself. */
  private planWake(): void {
    const { scheduler } = this.options;
    const deadline = swim.deadline(this.state);
    if (deadline === NEVER) return;
    const dueUs = this.clock.virtualTimeOf(deadline);
    if (dueUs >= this.wakeAtUs) return;
    this.wakeAtUs = dueUs;
    const { epoch } = this;
    scheduler.at(dueUs, TICK_EVENT, this.id, () => {
      if (epoch !== this.epoch || this.wakeAtUs !== dueUs) return;
      this.wakeAtUs = NEVER;
      if (this.status === 'running') this.tickIfDue();
    });
  }
}
