/** What code outside this folder may use of held pops. */
export { forEachHeld, heldElements, heldPopsOf } from './draft-pops.ts';
export { HeldKeys, isRedeliveryOff, type PopCommand } from './held-keys.ts';
export {
  cutIntoParts,
  DATABASE_AT,
  HOLDER_BYTES,
  revisionOfHeldPop,
  TICKET_BYTES,
} from './held-pop.ts';
export { MarkedJobs, type TakenJob } from './marks.ts';
export { checksumOf, type ReturnedJob, ReturnedJobs, resettersOf } from './returned-jobs.ts';
export { TICKETS_MAX } from './table.ts';
export { jobIn } from './taken-jobs.ts';
