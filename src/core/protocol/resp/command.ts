/** A row of the command table. */
import type { Reply } from './replies.ts';
import type { Call, RespState } from './state.ts';

/** Adds the command's work to `call.payload` and returns its reply. An error adds nothing. */
export type Translate = (call: Call, state: RespState) => Reply;

/** The first key, the last (-1: the last word) and the step, as COMMAND INFO reports them. */
export type KeyWords = readonly [first: number, last: number, step: number];

export const NO_KEY: KeyWords = [0, 0, 0];
export const ONE_KEY: KeyWords = [1, 1, 1];
export const TWO_KEYS: KeyWords = [1, 2, 1];
export const ALL_KEYS: KeyWords = [1, -1, 1];
export const PAIRS: KeyWords = [1, -1, 2];

/**
 * read, write: uses the store. local: the node answers. control: the node answers, and MULTI does
 * not queue it.
 */
export type Access = 'read' | 'write' | 'local' | 'control';

export interface Command {
  /** In lower case. A subcommand is `client|id`. */
  readonly name: string;
  /** The number of words, including the name. Negative: at least that many. */
  readonly arity: number;
  readonly access: Access;
  readonly keys: KeyWords;
  readonly translate: Translate;
  readonly summary: string;
  /** Redis' name for its part of the manual. */
  readonly group: string;
}

type Row = readonly [
  name: string,
  arity: number,
  access: Access,
  keys: KeyWords,
  translate: Translate,
  summary: string,
];

export const commandGroup = (group: string, rows: readonly Row[]): readonly Command[] =>
  rows.map(([name, arity, access, keys, translate, summary]) => {
    return { name, arity, access, keys, translate, summary, group };
  });
