/**
 * The marks by which a write is recognised as the record of a job. A worker decodes its job and encodes
 * it again, so the bytes differ. All texts have one character for each byte.
 *
 * 1. Some programs give a job an id in a field of a fixed name (`PROGRAMS.recordsJobs`). That id is its mark.
 * 2. The mark of any other job is the sequence of its first tokens. A bare id is one token.
 */

import { copyBytes } from '../../../base/copy.ts';
import { Arena } from '../../arena.ts';
import { latin1 } from '../../commands/arguments.ts';
import type { Span } from '../../commands/collection.ts';
import { PROGRAMS } from '../../programs.ts';

/** A long job is known by this many bytes of its start and of its end. */
const EDGE_BYTES = 512;
const ID_NAMES = PROGRAMS.recordsJobs.idFields.join('|');
const ID_FIELDS = new RegExp(`"(?:${ID_NAMES})": ?"([^"]{1,64})"`, 'g');
/** A longer run of these characters is split into several tokens. */
const TOKENS = /[\w-]{1,256}/g;
const MARK_TOKENS_MAX = 32;
/** A shorter mark would occur in many writes by chance. */
const MARK_BYTES_MIN = 4;

export interface TakenJob {
  /** The whole job, or its two edges. */
  readonly text: string;
  readonly bytes: number;
  /** A blocking command has taken it. */
  readonly isAwaited: boolean;
  /** It has had the one write that it gets when the room for records is used up. */
  isSpent: boolean;
}

/** Jobs by their marks. Adding one only copies its bytes, because the next search computes its text and mark. */
export class MarkedJobs {
  count = 0;
  /** The texts of the jobs without a mark, one after the other. */
  readonly #texts = new Arena();
  /** The length of each of those jobs, doubled, plus 1 if it was awaited. */
  #unmarked: number[] = [];
  readonly #byId = new Map<string, TakenJob>();
  readonly #byTokens = new Map<string, TakenJob>();
  /** For each first token of a mark: the numbers of tokens of the marks that start with it. */
  readonly #lengths = new Map<string, Set<number>>();

  add({ source, at, bytes }: Span, isAwaited: boolean): void {
    const [texts, kept] = [this.#texts, Math.min(bytes, 2 * EDGE_BYTES)];
    const to = texts.reserve(kept);
    copyBytes(texts.bytes, to, source, at, kept);
    if (kept < bytes) {
      copyBytes(texts.bytes, to + EDGE_BYTES, source, at + bytes - EDGE_BYTES, EDGE_BYTES);
    }
    this.count++;
    this.#unmarked.push(2 * bytes + Number(isAwaited));
  }

  /** The job whose id field occurs in `text` (rule 1). */
  findById(text: string): TakenJob | null {
    this.#mark();
    if (this.#byId.size === 0) return null;
    for (const [, id] of text.matchAll(ID_FIELDS)) {
      const job = this.#byId.get(id!);
      if (job !== undefined) return job;
    }
    return null;
  }

  /** The job whose first tokens occur in `text` (rule 2). */
  findByTokens(text: string): TakenJob | null {
    this.#mark();
    const tokens = this.#byTokens.size === 0 ? [] : (text.match(TOKENS) ?? []);
    for (const [at, token] of tokens.entries()) {
      for (const length of this.#lengths.get(token) ?? []) {
        const job = this.#byTokens.get(tokens.slice(at, at + length).join(' '));
        if (job !== undefined) return job;
      }
    }
    return null;
  }

  #mark(): void {
    if (this.#unmarked.length === 0) return;
    const texts = this.#texts.take();
    let at = 0;
    for (const code of this.#unmarked) {
      const bytes = code >>> 1;
      const text = latin1(texts.subarray(at, at + Math.min(bytes, 2 * EDGE_BYTES)));
      const job = { text, bytes, isAwaited: code % 2 === 1, isSpent: false };
      at += text.length;
      const id = [...job.text.matchAll(ID_FIELDS)].at(-1)?.[1];
      if (id === undefined) this.#markByTokens(job);
      else this.#byId.set(id, job);
    }
    this.#unmarked = [];
    this.#texts.rewind();
  }

  #markByTokens(job: TakenJob): void {
    const tokens: string[] = job.text.slice(0, EDGE_BYTES).match(TOKENS) ?? [];
    // The edge may have cut the last token.
    if (job.bytes > EDGE_BYTES && tokens.length > 1) tokens.pop();
    const first = tokens.slice(0, MARK_TOKENS_MAX);
    const mark = first.join(' ');
    if (mark.length < MARK_BYTES_MIN) return;
    this.#byTokens.set(mark, job);
    this.#lengths.getOrInsertComputed(first[0]!, () => new Set()).add(first.length);
  }
}
