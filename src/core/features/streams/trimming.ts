/** The options that XADD and XTRIM share, and what they remove. With KEEPREF its cost is logarithmic. */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { CELL_OVERHEAD_BYTES, type Cells, type Collection } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT } from '../../commands/replies.ts';
import { ID_BYTES, ID_MAX, type Id, INVALID_ID, readId } from './ids.ts';
import { POLICIES, type Policy, trimAcknowledged, trimWithReferences } from './references.ts';
import { atMost, rankOf } from './stream.ts';

/** Redis' default size of a node, which is what its `~` removes at once. */
const BLOCK_ENTRIES_MAX = 100;
const BLOCK_BYTES_MAX = 4096;
const LIMIT_DEFAULT = 100 * BLOCK_ENTRIES_MAX;

export class Trimming {
  /** MAXLEN as a number, or MINID as an id. */
  threshold: number | Id | null = null;
  isApproximate = false;
  /** The value of the option LIMIT, or 0 for no limit. */
  limit: number | null = null;
  policy: Policy | null = null;

  /** Reads the option in this word. Returns the next word, which is the same if it has none. */
  read(args: Arguments, word: number, level: number): number | string {
    const option = word + 1 < args.count ? args.oneOf(word, ['MAXLEN', 'MINID', 'LIMIT']) : null;
    if (option === null) {
      if (level < SINCE.redis8 || this.policy !== null) return word;
      this.policy = args.oneOf(word, POLICIES);
      return this.policy === null ? word : word + 1;
    }
    if (option === 'LIMIT') {
      this.limit = args.integer(word + 1);
      return faultOf(option, this.limit) ?? word + 2;
    }
    if (this.threshold !== null) {
      return `${SYNTAX_ERROR_TEXT}, MAXLEN and MINID options at the same time are not compatible`;
    }
    const sign = word + 2 < args.count ? args.oneOf(word + 1, ['~', '=']) : null;
    const operand = word + (sign === null ? 1 : 2);
    this.isApproximate = sign === '~';
    if (option === 'MINID') {
      this.threshold = readId(args, operand);
      return this.threshold === null ? INVALID_ID : operand + 1;
    }
    this.threshold = args.integer(operand);
    return faultOf(option, this.threshold) ?? operand + 1;
  }

  /** The error of all the options together, or null. */
  fault(isRequired: boolean): string | null {
    if (this.threshold === null && (this.limit ?? 0) > 0) {
      return `${SYNTAX_ERROR_TEXT}, LIMIT cannot be used without specifying a trimming strategy`;
    }
    if (this.threshold === null && isRequired) {
      return `${SYNTAX_ERROR_TEXT}, XTRIM must be called with a trimming strategy`;
    }
    if (this.limit === null || this.isApproximate) return null;
    return `${SYNTAX_ERROR_TEXT}, LIMIT cannot be used without the special ~ option`;
  }

  /** Returns how many entries it has removed. */
  trim(entries: Cells): number {
    const { threshold } = this;
    if (threshold === null) return 0;
    const isLength = typeof threshold === 'number';
    let removed = isLength ? Math.max(0, entries.count - threshold) : rankOf(entries, threshold);
    if (this.isApproximate) {
      removed = Math.min(removed, (this.limit ?? LIMIT_DEFAULT) || removed);
      if (removed < entries.count) removed -= removed % blockOf(entries);
    }
    entries.removeRange(0, removed);
    return removed;
  }

  /** Like `trim`, for any policy. As in Redis, `~` rounds to blocks only with KEEPREF. */
  *trimByPolicy(stream: Collection, keys: KeySpace): Job<number> {
    const { threshold, policy } = this;
    const { cells } = stream;
    if (threshold === null || policy === null || policy === 'KEEPREF') return this.trim(cells);
    const before = cells.count;
    const isLength = typeof threshold === 'number';
    const excess = isLength ? Math.max(0, before - threshold) : rankOf(cells, threshold);
    const most = atMost(excess, this.isApproximate ? (this.limit ?? LIMIT_DEFAULT) : 0);
    if (policy === 'DELREF') yield* trimWithReferences(stream, most, keys);
    else yield* trimAcknowledged(stream, most, isLength ? ID_MAX + 1n : threshold, keys);
    return before - cells.count;
  }
}

function faultOf(option: string, value: number | null): string | null {
  if (value === null) return NOT_AN_INTEGER_TEXT;
  return value < 0 ? `ERR The ${option} argument must be >= 0.` : null;
}

/** How many entries of the average size make a block. There is at least one entry. */
export function blockOf({ count, bytes }: Cells): number {
  const valueBytes = bytes - count * (CELL_OVERHEAD_BYTES + ID_BYTES);
  const fitting = Math.floor((BLOCK_BYTES_MAX * count) / valueBytes);
  return Math.max(1, Math.min(BLOCK_ENTRIES_MAX, fitting));
}
