/** Blocking reads of the value files in a node's data directory (ADR 0129). Types only. */

export interface ValuesPort {
  /** Fills `into` from `offset` of the file, and returns when that is done. False: it could not. */
  readNow(file: string, offset: number, into: Uint8Array): boolean;
  /** The file is being removed, so no handle may keep its space or stand for a later file of that name. */
  close(file: string): void;
}
