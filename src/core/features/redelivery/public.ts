/** What code outside this folder may use of held pops. */
export { forEachHeld, heldElements, heldPopsOf, wasFlushed } from './draft-pops.ts';
export { HeldKeys, isRedeliveryOff, type PopCommand } from './held-keys.ts';
export { HOLDER_BYTES, TICKET_BYTES } from './held-pop.ts';
export type { MarkedJobs, TakenJob } from './marks.ts';
export { checksumOf, type ReturnedJob, ReturnedJobs, resettersOf } from './returned-jobs.ts';
export { decodeSettled, encodeSettlement, type Settlement } from './settlement.ts';
export { TICKETS_MAX } from './table.ts';
export { jobIn } from './taken-jobs.ts';
