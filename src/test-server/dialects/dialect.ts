/**
 * What the test server needs to know of a protocol: where a request ends, and what to call it.
 *
 * The node still parses every byte itself. What a dialect does not understand goes on unchanged.
 */
import type { Failure } from '../../base/errors.ts';

export interface Lock {
  readonly key: Uint8Array;
  /** Null: the one that the connection has selected. */
  readonly database: number | null;
}

/** A request on keys. Only these are in the story, and meet faults. */
export interface Command {
  readonly text: string;
  /** A lease's renewal does not count, because libraries send it at times of their own. */
  readonly isWrite: boolean;
  /** The lock that it tries to take. */
  readonly lock: Lock | null;
  /** Null: a node never refuses it. */
  readonly refuse: Refuse | null;
}

/** Returns what each side gets in place of a refused request. */
export type Refuse = () => { readonly toClient: Uint8Array; readonly toNode: Uint8Array };

/** A TEST command. The node never sees it. */
export interface Control {
  /** Those after TEST. */
  readonly words: readonly string[];
  reply(result: string | Failure): Uint8Array;
}

export interface Request {
  readonly bytes: Uint8Array;
  readonly command: Command | null;
  readonly control: Control | null;
}

export interface Dialect {
  /** It has many calls at once, so a request does not wait for the answer before it. */
  readonly isMultiplexed: boolean;
  /** The group whose leader the client has asked for. */
  readonly home: number;
  /** The request at the start of `bytes`. Null: it is incomplete, and comes again with more. */
  cut(bytes: Uint8Array): Request | null;
  /** The answer that `output` starts with, in a few words. Null: it has none. */
  describe(output: Uint8Array): string | null;
}

export const NO_BYTES = new Uint8Array(0);

export const opaque = (bytes: Uint8Array): Request => ({ bytes, command: null, control: null });
