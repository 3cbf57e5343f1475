/** What other features and the protocol may use of streams. */
export { Group, groupsOf, NEVER } from './groups.ts';
export { MESSAGE_WORK } from './idempotence.ts';
export { idIn, putIdInView } from './ids.ts';
export { PENDING_WORK } from './pending.ts';
export { Producers } from './producers.ts';
export { readRequest } from './reading.ts';
export { POLICIES } from './references.ts';
export {
  addedOf,
  deletedIdOf,
  encodeFields,
  entryBytesOf,
  entryKey,
  firstIdOf,
  lastIdOf,
  META,
  wordsOfEntry,
} from './stream.ts';
