/** What code outside this folder may use of streams. */
export { Group, groupsOf, NEVER, NOBODY, UNKNOWN } from './groups.ts';
export { MESSAGE_WORK } from './idempotence.ts';
export { formatId, ID_BYTES, type Id, idIn, putIdInView } from './ids.ts';
export { PENDING_WORK } from './pending.ts';
export { messageIn, Producers } from './producers.ts';
export { readRequest } from './reading.ts';
export { POLICIES } from './references.ts';
export {
  addedOf,
  deletedIdOf,
  ENTRY_SLACK_BYTES,
  encodeFields,
  entryBytesOf,
  entryKey,
  firstIdOf,
  lastIdOf,
  META,
  wordsOfEntry,
} from './stream.ts';
