/** What a store refuses or holds back. A feature derives that from the catalog, so that asking costs no call. */

export interface Fence {
  /** The group is being filled, so it refuses the reads and the writes of clients. */
  isRestoring: boolean;
  refusesWrites: boolean;
  /** No key expires: deadlines are judged at time 0. */
  holdsExpiry: boolean;
}

/** Whether only a tool may change the keys, so that the store must remove none by itself. */
export const isClosed = ({ fence }: { readonly fence: Fence }): boolean =>
  fence.refusesWrites || fence.isRestoring;
