/** The kinds of episodes in the world of direct reads. `--faults` and `--shrink` use these names. */

/** These may happen at any time, and again. */
export const REPEATED_FAULTS = [
  'depose',
  'reelect',
  'pause',
  'lag',
  'timeout',
  'restart',
  'catch-up',
  'stop',
  'transfer',
  'voters',
  'clock-step',
  'diverge',
  'compaction',
  'monitor',
  'client-pause',
] as const;

/** A restore needs a cluster without keys. A removal and a tie cannot be undone. */
export const READ_FAULTS = ['restore', ...REPEATED_FAULTS, 'removal', 'tie'] as const;

export type ReadFault = (typeof READ_FAULTS)[number];
