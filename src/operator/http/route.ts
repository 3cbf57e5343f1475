/** What a route is: its path, who may use it, and the function that answers it. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Rule } from './access.ts';
import type { Answer } from './answer.ts';
import type { Caller } from './callers.ts';
import type { Transfer } from './transfer.ts';

export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly transfer: Transfer;
  readonly query: URLSearchParams;
  /** The query as it was sent, with its `?`. */
  readonly search: string;
  /** The part of the path that follows the route's, still percent-encoded. */
  readonly rest: string;
}

export interface Route extends Rule {
  /** With a `*` at its end it matches every path that begins so. */
  readonly path: string;
  readonly methods: readonly string[];
  /** `caller` is null on an open route and for a peer. Returns null if it takes over the response. */
  readonly answer: (
    exchange: Exchange,
    caller: Caller | null,
  ) => Answer | null | Promise<Answer | null>;
}

export const READING = ['GET', 'HEAD'];

/** The rule of a route that any user may read, and other nodes too. */
export const FIGURES = { methods: READING, needs: 'user', isShared: true } as const;
