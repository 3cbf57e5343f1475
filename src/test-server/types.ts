/** What most controls answer. */
export interface Status {
  readonly seed: string;
  readonly clock: 'running' | 'stopped';
  /** The cluster's clock, in milliseconds since 1970. */
  readonly timeMs: number;
  readonly leader: number | null;
  readonly nodes: readonly {
    readonly id: number;
    readonly state: 'running' | 'isolated' | 'stopped';
    /** It leads to this node alone. */
    readonly address: string;
  }[];
  /** The kinds that the seed draws. */
  readonly faults: readonly string[];
  /** Ordered faults that have not met their command yet. */
  readonly waitingFaults: number;
}
