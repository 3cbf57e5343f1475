/** What a store knows of ceilings (ceilings.ts). Only `current` affects results. */
import { CEILINGS_BYTES, type Ceilings } from '../../ceilings.ts';

export class StoreCeilings {
  /** Those of the entry that is being applied. It is null if that entry has none. */
  current: Ceilings | null = null;
  /** The latest ceilings and their encoding. Most entries repeat them. */
  latest: Ceilings | null = null;
  readonly encoded = new Uint8Array(CEILINGS_BYTES);
  /**
   * The sizes above which the store's data counts as a use of the reserve. Each is the latest ceiling, or what
   * the store held when that ceiling was lowered. Only a leader reads them (node/storage/room.ts).
   */
  bases: { readonly pinnedBytes: number; readonly logicalBytes: number } | null = null;
  /** The number of requests that the pinned ceiling has refused in this process. */
  memoryRefusals = 0;
  /** A tool sets it once its replay has left out a request. The later ceilings then fit another state. */
  areIgnored = false;
}
