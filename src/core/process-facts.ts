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
}
