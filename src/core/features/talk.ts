/**
 * How a feature's code talks to a cluster on behalf of a tool, although the core does no I/O.
 *
 * Such code is a generator, and gets functions from the tool that return generators too. Each of
 * them yields a request that only the tool understands. The tool carries it out, and resumes the
 * code with the result (src/transfer/talk.ts). So `yield*` stands where a tool would have `await`.
 */
import { latin1 } from '../commands/arguments.ts';
import type { Gap } from './gap.ts';

export type Talk<Result = void> = Generator<object, Result, unknown>;

/** The words of a command that a tool sends as a client of Redis' protocol. */
export type Question = readonly (string | Uint8Array)[];

/** The words of a command that a tool writes. A string has one character for each byte. */
export type Words = readonly (string | Uint8Array | number | bigint)[];

/** A reply in Redis' protocol. */
export interface Reply {
  /** Its first character, which is `-` for an error. */
  readonly kind: string;
  /** The content of a string, an error or a number. It is null for a null or a collection. */
  readonly value: Uint8Array | null;
  readonly items: readonly Reply[];
}

/** Returns the content of a string or a number, with one character for each byte. */
export const textIn = ({ value }: Reply): string => latin1(value!);

/** Sends one command. An error is returned as its reply, with the code from the table of errors if it has one. */
export type Ask = (words: Question) => Talk<Reply & { readonly code: string | null }>;

/** Shows what the tool waits for, and pauses for a moment. */
export type Wait = (label: string) => Talk;

/** A cluster that a tool reads. */
export interface Server {
  readonly ask: Ask;
  /** Sends a pipeline and returns its replies. An error among them ends the tool. */
  demand(commands: readonly Question[]): Talk<readonly Reply[]>;
}

/** How a tool speaks to its user. */
export interface Voice {
  say(line: string): void;
  /** Reports something that the result lacks, so that the tool does not end with status 0. */
  miss(gap: Gap): void;
  /** Returns bytes in a form that is safe for a terminal. */
  readonly printable: (bytes: Uint8Array) => string;
  /** Quotes a word for a shell, if it needs that. */
  readonly shellWord: (word: string) => string;
  /** Returns a count with its noun, such as `2 keys`. */
  readonly countText: (count: number, noun: string) => string;
}

/** How a cluster maps keys to its groups. router/ring.ts implements and explains it. */
export interface KeyRing {
  readonly groups: number;
  readonly isSplit: boolean;
  readonly homeGroup: number | null;
  readonly tagPatterns: string;
  readonly spreadPrefixes: string;
  ownerOf(bytes: Uint8Array, from: number, to: number): number;
  groupOfPrefix(prefix: Uint8Array): number | null;
}

export const isSameRing = (left: KeyRing, right: KeyRing): boolean =>
  left.groups === right.groups &&
  left.tagPatterns === right.tagPatterns &&
  left.spreadPrefixes === right.spreadPrefixes;
