/** An attempt is named `OWNER_RANDOM`. These owners tell why a group that follows has no whole copy. */

/** `kv standby go-back` owns the old site's attempt until that site is emptied. */
export const REJOINER = 'rejoin';
/** This name owns it from then until an importer begins. */
export const EMPTIED = 'emptied';
/** An import of append-only files stores positions on its way, and ends by opening the cluster. */
export const AOF_IMPORTER = 'aof';
