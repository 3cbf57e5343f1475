/** What the rest of the core may use of the audit trail. */

export type { TrailRecord } from './record.ts';
export { AUTHOR_BYTES_MAX, encodeAuthor, NO_ID } from './record.ts';
export { noteAction, type TrailListener, trailOf } from './trail.ts';
