/** A row of the command table, and what its arguments turn into. */
import type { Arguments } from '../arguments.ts';
import type { KeyCondition, Row, SingleRequest, Step } from '../connect.ts';
import { type Reply, replyOf } from '../reply.ts';

/** Runs as a transaction of its own, or as a part of one between MULTI and EXEC. */
export interface Steps {
  readonly kind: 'steps';
  readonly steps: readonly Step[];
  /** Gets one row for each step. */
  readonly reply: (rows: readonly Row[]) => Reply;
  /** Does the same outside of MULTI, and needs no feature level. */
  readonly request: SingleRequest | null;
  readonly isStale: boolean;
}

export interface Listing {
  readonly kind: 'keys';
  readonly pattern: Uint8Array;
  readonly isStale: boolean;
}

export type Action =
  | Steps
  | { readonly kind: 'check'; readonly condition: KeyCondition }
  | Listing
  | { readonly kind: 'watch'; readonly keys: readonly Uint8Array[] }
  | { readonly kind: 'help'; readonly topic: string | null }
  | { readonly kind: 'multi' | 'exec' | 'discard' | 'unwatch' | 'ping' | 'metrics' | 'quit' };

export interface Command {
  readonly name: string;
  /** Upper-case words are options, which the prompt completes. */
  readonly words: string;
  readonly does: string;
  readonly parse: (args: Arguments) => Action;
}

export function steps(all: readonly Step[], reply: Steps['reply']): Steps {
  return { kind: 'steps', steps: all, reply, request: null, isStale: false };
}

export function step(one: Step, reply: (row: Row) => Reply = replyOf): Steps {
  return steps([one], ([row]) => reply(row!));
}

/** A step that also has a frame of its own. */
export const single = (request: Step & SingleRequest): Steps => ({ ...step(request), request });
