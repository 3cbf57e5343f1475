/**
 * What goes wrong in a dense seed. Each row brings about one situation that random faults seldom reach,
 * and its comment names it. Add a row when `--seeds` lists a probe that 100 seeds have missed.
 */
import type { DiskKnobs } from '../world/config.ts';
import type { NemesisConfig, NodeKnobs } from './config.ts';
import type { WorkloadName } from './schedule.ts';

export interface Trouble {
  /** The seed picks the size of its cluster from these. */
  readonly nodes: readonly number[];
  /** The same for the number of its groups with keys. */
  readonly groups?: readonly number[];
  readonly faults?: Partial<NemesisConfig>;
  readonly disk?: Partial<DiskKnobs>;
  readonly knobs?: Partial<NodeKnobs>;
  /** The seed has these workloads beside its main one. */
  readonly needs?: readonly WorkloadName[];
  /** Values leave memory in every such seed. */
  readonly isCold?: true;
  /** The seed has this many times the usual number of events. */
  readonly length?: number;
}

const ONE = [1];
const THREE = [3];
const ANY = [1, 1, 3];

export const TROUBLES: readonly Trouble[] = [
  { nodes: ONE },
  // A node starts from its snapshot and its log.
  { nodes: ONE, faults: { crashMs: 500, snapshotMs: 200 } },
  { nodes: THREE },
  { nodes: ONE, isCold: true },
  // The leader changes.
  { nodes: THREE, faults: { transferMs: 300, crashMs: 700 } },
  // Clients lose their connections.
  { nodes: ANY, faults: { connectionResetMs: 60 } },
  { nodes: ONE, groups: [2, 3] },
];
