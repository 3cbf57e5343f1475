/** What the system says about a node's process, for INFO. */
export interface ProcessFacts {
  /** 40 hexadecimal digits, drawn when the node starts. */
  readonly runId: string;
  readonly id: number;
  /** The kernel, its release and the processor. */
  readonly system: string;
  /** Where it listens for clients. */
  readonly port: number;
  readonly residentBytes: number;
  readonly systemMemoryBytes: number;
  /** CPU time of all its threads. */
  readonly userMicros: number;
  readonly systemMicros: number;
  /** Whether small flushes may use Linux AIO: `on`, `off`, or why they cannot. */
  readonly aio: string;
  /** The successful syncs since the start, by who waited for them. */
  readonly syncs: { readonly thread: number; readonly aio: number; readonly turn: number };
}
