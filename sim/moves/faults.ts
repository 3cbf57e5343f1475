/** The fault classes of the world of moves. */
export const MOVE_FAULTS = [
  // An importer or an operator's command dies, or stands still between two requests.
  'crash',
  'pause',
  // A request or its answer is lost, it runs after its sender has given up, or it runs twice.
  'loss',
  'late',
  'repeat',
  // A tool's check of the target fails, or its saving of the old site's writes.
  'check',
  // Some groups have no leader for a moment.
  'election',
  // The source is lost, and may return.
  'disaster',
  // A whole cluster is put back to a copy of its disks, or drops the start of its logs.
  'set-back',
  'compaction',
] as const;

export type MoveFault = (typeof MOVE_FAULTS)[number];
