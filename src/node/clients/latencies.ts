/**
 * Request latencies, from the turn that read a request to the turn that answered it.
 *
 * They are kept as quantiles for the METRICS reply, and by command for operators. A bucket's width
 * is 1/16 of its value, so a quantile is accurate to about 6 %. Recording uses integers and does
 * not allocate.
 */
import type { Distribution } from '../../base/histograms/distribution.ts';
import { newDurations } from '../../base/histograms/durations.ts';
import { bucketOf, upperEdge } from '../../base/histograms/log-buckets.ts';
import type { RequestKind } from '../../core/protocol/grpc/call.ts';
import { COMMAND_ROWS, commandRow } from '../../core/protocol/wire.ts';
import { isRead } from '../../core/types.ts';

const COMMANDS = 256;
const SUB_BUCKETS = 16;
const BUCKETS = 40 * SUB_BUCKETS;

export class LatencyTable {
  readonly #counts = new Float64Array(BUCKETS);
  #total = 0;

  note(micros: number, count = 1): void {
    const bucket = Math.min(BUCKETS - 1, bucketOf(Math.max(0, micros), SUB_BUCKETS));
    this.#counts[bucket]! += count;
    this.#total += count;
  }

  /** The upper edge of the quantile's bucket, or 0 without samples. */
  quantile(fraction: number): number {
    if (this.#total === 0) return 0;
    const wanted = this.#total * fraction;
    let seen = 0;
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      seen += this.#counts[bucket]!;
      if (seen >= wanted) return upperEdge(bucket, SUB_BUCKETS);
    }
    return upperEdge(BUCKETS - 1, SUB_BUCKETS);
  }
}

/** The durations of one command at one consistency level. */
export interface RequestDurations {
  readonly op: string;
  readonly isStale: boolean;
  readonly durations: Distribution;
}

export class Latencies {
  readonly #gets = new LatencyTable();
  readonly #puts = new LatencyTable();
  /** Two rows per command byte: linearizable and stale. Null: no such request. */
  readonly #requests: (RequestDurations | null)[] = new Array(2 * COMMANDS).fill(null);
  readonly #etcd: Readonly<Record<RequestKind, RequestDurations>> = {
    read: { op: 'etcd_read', isStale: false, durations: newDurations() },
    staleRead: { op: 'etcd_read', isStale: true, durations: newDurations() },
    write: { op: 'etcd_write', isStale: false, durations: newDurations() },
  };
  /** A run of equal samples, not yet counted. Requests of one batch have the same latency. */
  #row = 0;
  #micros = 0;
  #count = 0;

  constructor() {
    for (const { name, command, operation } of COMMAND_ROWS) {
      if (operation === 0) continue;
      const op = name.toLowerCase();
      this.#requests[2 * command] = { op, isStale: false, durations: newDurations() };
      if (!isRead(operation)) continue;
      this.#requests[2 * command + 1] = { op, isStale: true, durations: newDurations() };
    }
  }

  get gets(): LatencyTable {
    this.#countPending();
    return this.#gets;
  }

  get puts(): LatencyTable {
    this.#countPending();
    return this.#puts;
  }

  get requests(): RequestDurations[] {
    this.#countPending();
    return [...this.#requests.filter((row) => row !== null), ...Object.values(this.#etcd)];
  }

  /** Records the latency of a call of etcd's API. */
  noteEtcd(kind: RequestKind, micros: number): void {
    (kind === 'write' ? this.#puts : this.#gets).note(micros);
    this.#etcd[kind].durations.note(micros);
  }

  note(command: number, isStale: boolean, micros: number, count = 1): void {
    const row = 2 * command + Number(isStale);
    if (row !== this.#row || micros !== this.#micros) {
      this.#countPending();
      this.#row = row;
      this.#micros = micros;
    }
    this.#count += count;
  }

  /** Counts the pending run of samples. */
  #countPending(): void {
    const count = this.#count;
    if (count === 0) return;
    this.#count = 0;
    const command = this.#row >> 1;
    const isGet = isRead(commandRow(command)!.operation);
    (isGet ? this.#gets : this.#puts).note(this.#micros, count);
    this.#requests[this.#row]?.durations.note(Math.max(0, this.#micros), count);
  }
}
