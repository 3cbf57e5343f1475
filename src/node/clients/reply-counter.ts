/** Counts each reply for INFO, and adds slow requests to the slow log. */
import { getU32BE } from '../../base/bytes.ts';
import { errorRow } from '../../base/errors.ts';
import type { RefusalLog } from '../../core/access/refusal-log.ts';
import { statusCode } from '../../core/commands/failures.ts';
import { RESULT_HEAD_BYTES } from '../../core/commands/result-reader.ts';
import { type Activity, TAG } from '../../core/protocol/resp/activity/activity.ts';
import { type Counts, errorWord } from '../../core/protocol/resp/activity/counts.ts';
import type { Server } from '../../core/protocol/resp/server.ts';
import { commandRow, isCall, REQUEST } from '../../core/protocol/wire.ts';
import { isRead, STATUS } from '../../core/types.ts';
import type { Connection } from './connection.ts';
import { SLOT, type Slots } from './slots.ts';
import { SlowStages } from './slow-stage.ts';

export class ReplyCounter {
  readonly stages = new SlowStages();
  readonly refusals: RefusalLog;
  readonly #activity: Activity;
  readonly #counts: Counts;
  readonly #server: Server;
  #wall = { turnAt: -1, ms: 0 };

  constructor(activity: Activity, server: Server, refusals: RefusalLog) {
    this.refusals = refusals;
    this.#activity = activity;
    this.#counts = activity.counts;
    this.#server = server;
  }

  /** `error`: the first word of the reply if that is an error, else null. */
  count(connection: Connection, at: number, error: string | null): void {
    const { slots } = connection;
    const tag = slots.tag[at]!;
    const command = slots.command[at]!;
    const isPlain = command <= REQUEST.DEL && tag <= TAG.NUMBER && error === null;
    if (isPlain && slots.state[at] === SLOT.RESULT) {
      // The fast path: GET, PUT or DEL without a trace.
      const counts = this.#counts.commands[tag]!;
      counts.calls++;
      counts.micros += this.stages.now - slots.since[at]!;
      if (this.#counts.latency.isTracking) this.#track(slots, at);
      if (command === REQUEST.GET) this.#countLookup(slots.lane[at]!.status[slots.row[at]!]!);
    } else this.#countAny(connection, at, error);
  }

  #countAny(connection: Connection, at: number, error: string | null): void {
    const { slots } = connection;
    const tag = slots.tag[at]!;
    const state = slots.state[at]!;
    const isRejected = error !== null && ((tag & TAG.REJECTED) !== 0 || isRefused(slots, at));
    if (error !== null) this.#counts.noteError(tag & TAG.NUMBER, error, isRejected);
    if (state === SLOT.RESULT) this.#countLookups(slots, at);
    if (!isRejected && state !== SLOT.REDIRECT) {
      const counts = this.#counts.commands[tag & TAG.NUMBER]!;
      counts.calls++;
      if (state !== SLOT.LOCAL) counts.micros += this.stages.now - slots.since[at]!;
      if (this.#counts.latency.isTracking) this.#track(slots, at);
    }
    if ((tag & TAG.TRACED) !== 0) this.#endTrace(connection, at);
  }

  #track(slots: Slots, at: number): void {
    const micros = slots.state[at] === SLOT.LOCAL ? 0 : this.stages.now - slots.since[at]!;
    this.#counts.latency.track(slots.tag[at]! & TAG.NUMBER, micros, 1);
  }

  #countLookups(slots: Slots, at: number): void {
    const counts = this.#counts;
    const lane = slots.lane[at]!;
    const row = slots.row[at]!;
    const status = lane.status[row]!;
    const command = slots.command[at]!;
    if (command === REQUEST.GET) this.#countLookup(status);
    else if (status !== STATUS.VALUE) return;
    else if (command === REQUEST.READ_CALL) {
      counts.hits += getU32BE(lane.values, lane.valueAt[row]!);
      counts.misses += getU32BE(lane.values, lane.valueAt[row]! + 4);
    }
  }

  #countLookup(status: number): void {
    if (status <= STATUS.VALUE) this.#counts.hits++;
    else if (status === STATUS.NOT_FOUND) this.#counts.misses++;
  }

  #endTrace(connection: Connection, at: number): void {
    const { slots, address, protocol } = connection;
    const { slowLog } = this.#activity;
    const trace = slots.trace[at]!;
    slots.trace[at] = null;
    // The node's own answer only waits for the replies before it.
    const isLocal = slots.state[at] === SLOT.LOCAL;
    const micros = isLocal ? 0 : this.stages.now - trace.arrivedAt;
    const { latency } = this.#counts;
    if (latency.thresholdMs > 0 && micros >= 1000 * latency.thresholdMs) {
      latency.addSpike(this.#wallMs(), Math.floor(micros / 1000));
    }
    const isFast = micros < slowLog.thresholdMicros || slowLog.thresholdMicros < 0;
    if (isFast || isReadOfApi(connection, at)) {
      slowLog.recycle(trace);
      return;
    }
    const isAnsweredRead =
      slots.state[at] === SLOT.RESULT && isRead(commandRow(slots.command[at]!)!.operation);
    slowLog.add({
      id: 0,
      wallMs: this.#wallMs(),
      micros: Math.round(micros),
      trace,
      address,
      name: protocol.resp?.name ?? '',
      stage: isLocal ? 'reply' : this.stages.slowest(trace, isAnsweredRead),
    });
  }

  /** Asks the node once in a turn, because a stall makes all requests slow at once. */
  #wallMs(): number {
    const { turnAt } = this.stages;
    if (this.#wall.turnAt !== turnAt) this.#wall = { turnAt, ms: this.#server.status().wallMs };
    return this.#wall.ms;
  }
}

/**
 * The dashboard reads through the HTTP API, and its scans would push the clients' commands out of
 * the slow log. The API's connections have negative ids. Those of the console act for a caller.
 */
function isReadOfApi({ id, protocol, slots }: Connection, at: number): boolean {
  if (id >= 0 || protocol.login.behalf !== null) return false;
  const operation = commandRow(slots.command[at]!)?.operation ?? 0;
  return slots.state[at] === SLOT.LOCAL || operation === 0 || isRead(operation);
}

const isRefused = (slots: Slots, at: number): boolean =>
  slots.state[at] === SLOT.FAILED && errorRow(slots.failure[at]!.code).outcome === 'not-applied';

/** The code of a native client's result if that is an error, else null. */
export function resultError(slots: Slots, at: number): string | null {
  const lane = slots.lane[at]!;
  const row = slots.row[at]!;
  const status = lane.status[row]!;
  if (status > STATUS.CONDITION_FAILED) return statusCode(status);
  const hasReply = isCall(slots.command[at]!) && lane.valueBytes[row]! > RESULT_HEAD_BYTES;
  return hasReply ? errorWord(lane.values, lane.valueAt[row]! + RESULT_HEAD_BYTES) : null;
}
