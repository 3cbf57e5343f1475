/**
 * Counts the calls of etcd's API, their results and their durations. No decision depends on them.
 *
 * A call begins once, and then either the node ends it or its connection cancels it (grpc/call.ts, rule 2).
 * So the calls that have begun and not ended are the open ones.
 */

import { newDurations } from '../../base/histograms/durations.ts';
import { GRPC } from '../../core/etcd/errors.ts';
import type { Call, CallEvent } from '../../core/protocol/grpc/call.ts';
import { METHODS } from '../../core/protocol/grpc/methods.ts';
import type { CommonView } from '../common.ts';

const CODES = Object.keys(GRPC).length;

export class CallCounts {
  /** By the method's number, and then by gRPC's code: the calls that have ended. */
  readonly ended = METHODS.map(() => new Float64Array(CODES));
  /** By the method's number: how long those calls have taken, in microseconds. */
  readonly durations = METHODS.map(newDurations);
  /** The bytes of the protobuf messages that clients have sent. */
  receivedBytes = 0;
  readonly #node: CommonView;

  constructor(node: CommonView) {
    this.#node = node;
  }

  /** Call it once for each event, in the turn in which it arrives. */
  noteEvent({ kind, call, bytes }: CallEvent): void {
    const { now, connections } = this.#node;
    this.receivedBytes += bytes.length;
    if (Number.isNaN(call.sinceMicros)) call.sinceMicros = connections.micros;
    if (kind !== 'cancel') return;
    this.noteEnd(call, now >= call.deadline ? GRPC.DEADLINE_EXCEEDED : GRPC.CANCELLED);
  }

  noteEnd({ method, sinceMicros, countsAs }: Call, code: number): void {
    const { connections } = this.#node;
    this.ended[method.number]![code]!++;
    if (method.shape !== 'unary') return;
    const micros = Math.max(0, connections.micros - sinceMicros);
    this.durations[method.number]!.note(micros);
    if (code === GRPC.OK && countsAs !== null) connections.latencies.noteEtcd(countsAs, micros);
  }
}
