/**
 * What the audit trail records, and which words of a command it shows. See
 * docs/reference/security.md#the-audit-trail.
 */
import { type Arguments, latin1 } from './arguments.ts';

export const KINDS = [
  ...['users', 'settings', 'members', 'functions', 'flush'],
  ...['delete', 'restore', 'backup', 'cutover', 'promote'],
] as const;
export type Kind = (typeof KINDS)[number];

export const isKind = (text: string): text is Kind => KINDS.some((kind) => kind === text);

/** Its words have one character for each byte. They hold no value and no secret. */
export interface Action {
  readonly kind: Kind;
  /** Null: it is not about one database. */
  readonly database: number | null;
  readonly words: readonly string[];
}

/** A row's trait `audit`. It gets the first words of a command that has succeeded. */
export type Audit = (words: readonly string[], database: number) => Action;

export const WORD_BYTES_MAX = 256;
const WORDS_MAX = 32;
const CUT = '...';

/** The trait of a row whose first `shown` words may be seen. */
export const audited =
  (kind: Kind, shown = Number.POSITIVE_INFINITY): Audit =>
  (words) => ({ kind, database: null, words: named(words.slice(0, shown)) });

/** Clients may send a command and its subcommand in any case. */
const named = (words: readonly string[]): string[] =>
  words.map((word, at) => (at < 2 ? word.replace(/[a-z]/g, (it) => it.toUpperCase()) : word));

/** Enough of a command for any trait, and one word more, so that `clipped` sees a cut. */
export const firstWords = (args: Arguments): string[] =>
  Array.from({ length: Math.min(args.count, WORDS_MAX + 4) }, (_, word) =>
    latin1(args.view(word).subarray(0, WORD_BYTES_MAX + 1)),
  );

/** Bounds a record. */
export function clipped(words: readonly string[]): string[] {
  const kept = words.length > WORDS_MAX ? [...words.slice(0, WORDS_MAX), CUT] : words;
  return kept.map((word) =>
    word.length > WORD_BYTES_MAX ? word.slice(0, WORD_BYTES_MAX) + CUT : word,
  );
}

/** Keeps only the sign of a rule that sets or removes a password. */
export const redacted = (word: string): string =>
  /^[#!<>]/.test(word) ? `${word[0]}(redacted)` : word;

export const auditUsers: Audit = (words, database) =>
  audited('users')(words.map(redacted), database);

/** A node may have appended the first record of members, which the user has not sent. */
export const auditMembers: Audit = (words, database) =>
  audited('members', words.includes('FROM') ? words.indexOf('FROM') : words.length)(
    words,
    database,
  );

/** Shows the library's name in place of its code. */
export const auditLoad: Audit = (words, database) => {
  const name = /^#![^\n]*\bname=["']?(\w+)/i.exec(words.at(-1)!)?.slice(1) ?? [];
  return audited('functions')([...words.slice(0, -1), ...name], database);
};

/** For a step in each group. It shows the attempt, but not the group, which a record has anyway. */
export const auditAttempt =
  (kind: Kind): Audit =>
  ([name, step, , attempt], database) =>
    audited(kind)([name!, step!, attempt!], database);
