/** A scenario that runs against a cluster under load. */
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import type { Program } from '../harness/node-process.ts';
import { type Size, sized } from '../harness/size.ts';
import type { Load } from './load.ts';

export interface Stage {
  readonly fixture: Fixture;
  readonly cluster: Cluster;
  readonly load: Load;
  /** The least duration of the scenario `lock`. */
  readonly lockMs: number;
  /** How often the scenario `kill` kills the leader. */
  readonly kills: number;
}

export interface Scenario {
  /** What `--only` selects. A scenario that runs for each release has one name for all. */
  readonly name: string;
  readonly about: string;
  /** Scenarios with the same name here share a cluster. */
  readonly cluster: 'direct' | 'proxied' | `released-data-${string}` | `mixed-${string}`;
  /** Fills the cluster's folder before it boots. Returns each node's program, or throws `Skipped`. */
  readonly prepare?: (folder: string) => Promise<readonly Program[]>;
  /** More flags of `kv serve` for that cluster. */
  readonly flags?: readonly string[];
  /** The smallest size that has it. The default is `short`. */
  readonly from?: Size;
  /** It has read leases by default, and fails if the native reader has answered nothing. */
  readonly isAboutReads?: boolean;
  /** The load does not start by itself. */
  readonly startsEmpty?: boolean;
  /** Returns its measurements, or throws `CheckFailed`. The load is already running. */
  readonly run: (stage: Stage) => Promise<readonly string[]>;
}

export const titleOf = ({ name, about }: Scenario): string => `${name}: ${about}`;

/** The nodes at which a check is repeated. */
export const nodesOf = ({ cluster }: Stage): number[] => sized([1], cluster.ids);

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(2)} s`;
