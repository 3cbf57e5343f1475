/** A command of the prompt, and what its arguments turn into. */
import type { Login } from '../../../client/access.ts';
import type { Arguments } from '../arguments.ts';
import type { KeyCondition, RawReply, Row, SingleRequest, Step, Word } from '../connect.ts';
import { type Reply, replyOf, replyOfCall } from '../reply.ts';

/** Goes to the node as its words. */
export interface Call {
  readonly kind: 'call';
  readonly words: readonly Word[];
  readonly reply: (raw: RawReply) => Reply;
  /** The node answers it, so it cannot be a part of a transaction. */
  readonly isLocal: boolean;
  /** Outside of MULTI it waits until it finds something. */
  readonly waits: boolean;
  readonly isStale: boolean;
}

/** Runs as a transaction of its own, or as a part of one between MULTI and EXEC. */
export interface Steps {
  readonly kind: 'steps';
  readonly steps: readonly Step[];
  /** Gets one row for each step. */
  readonly reply: (rows: readonly Row[]) => Reply;
  /** Does the same outside of MULTI. */
  readonly request: SingleRequest | null;
  /** Does the same in a transaction that has other calls. Null: Redis has no words for it. */
  readonly call: Call | null;
  readonly isStale: boolean;
}

export interface Listing {
  readonly kind: 'keys';
  readonly pattern: Uint8Array;
  /** Null: keys of any type. */
  readonly type: Uint8Array | null;
  readonly isStale: boolean;
}

export interface Subscribe {
  readonly kind: 'subscribe';
  readonly command: string;
  /** Channels or patterns. */
  readonly names: readonly Uint8Array[];
}

export type Action =
  | Subscribe
  | { readonly kind: 'auth'; readonly login: Login }
  | Steps
  | Call
  | { readonly kind: 'check'; readonly condition: KeyCondition }
  | Listing
  | { readonly kind: 'watch'; readonly keys: readonly Uint8Array[] }
  | { readonly kind: 'select'; readonly database: number }
  | { readonly kind: 'help'; readonly topic: string | null }
  | { readonly kind: 'multi' | 'exec' | 'discard' | 'unwatch' | 'ping' | 'metrics' | 'quit' };

export interface Command {
  /** In upper case. A subcommand has two words. */
  readonly name: string;
  /** Upper-case words are options, which the prompt completes. */
  readonly words: string;
  readonly does: string;
  /** json: its value may go on over lines. guard: if it fails, so does EXEC. topic: it takes a command. */
  readonly trait?: 'json' | 'guard' | 'topic';
  readonly parse: (args: Arguments) => Action;
}

export function call(words: Call['words'], reply: Call['reply'] = replyOfCall): Call {
  return { kind: 'call', words, reply, isLocal: false, waits: false, isStale: false };
}

export function steps(all: readonly Step[], reply: Steps['reply']): Steps {
  return { kind: 'steps', steps: all, reply, request: null, call: null, isStale: false };
}

export function step(one: Step, reply: (row: Row) => Reply = replyOf): Steps {
  return steps([one], ([row]) => reply(row!));
}

/** A step that also has a frame of its own, and these words. */
export function single(request: Step & SingleRequest, words: Call['words']): Steps {
  return { ...step(request), request, call: call(words) };
}
