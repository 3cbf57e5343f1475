/** The model of a sorted set. */
import type { Draft } from '../draft.ts';
import { type Model, NEVER } from '../key-space.ts';
import { CELL_OVERHEAD, Hashed } from './hashed.ts';
import { modelAt } from './row.ts';
import { byScore, type Scored } from './scores.ts';

const SCORE_BYTES = 8;

/** It never changes. Each change returns another. */
export class SortedSet implements Model {
  static readonly EMPTY = new SortedSet(Hashed.EMPTY, new Map());
  readonly type = 'zset';
  /** Each member with a value as long as a score, for the order of a scan. */
  readonly hashed: Hashed;
  readonly scores: ReadonlyMap<string, number>;

  private constructor(hashed: Hashed, scores: ReadonlyMap<string, number>) {
    this.hashed = hashed;
    this.scores = scores;
  }

  get size(): number {
    return this.scores.size;
  }

  get members(): Scored[] {
    return [...this.scores].sort(byScore);
  }

  /** Each member is stored twice with its score. */
  get bytes(): number {
    const cellBytes = (member: string): number => member.length + SCORE_BYTES + CELL_OVERHEAD;
    return [...this.scores.keys()].reduce((sum, member) => sum + 2 * cellBytes(member), 0);
  }

  get cells(): number {
    return 2 * this.size;
  }

  get overhead(): number {
    return this.hashed.overhead + 6 * this.size;
  }

  get encoding(): string {
    return this.hashed.isCompact ? 'listpack' : 'skiplist';
  }

  /** The first reads the order of scores, and the second that of members. */
  probes(key: string): string[][] {
    return [
      ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
      ['ZRANDMEMBER', key, '1000000', 'WITHSCORES'],
    ];
  }

  /** A stored zero has no sign. */
  with(draft: Draft, members: Iterable<Scored>): SortedSet {
    const scores = new Map(this.scores);
    let { hashed } = this;
    for (const [member, score] of members) {
      if (!scores.has(member)) hashed = hashed.with(draft, member, ' '.repeat(SCORE_BYTES));
      scores.set(member, score + 0);
    }
    return new SortedSet(hashed, scores);
  }

  without(members: readonly string[]): SortedSet {
    const scores = new Map(this.scores);
    for (const member of members) scores.delete(member);
    return new SortedSet(
      members.reduce((rest, member) => rest.without(member), this.hashed),
      scores,
    );
  }
}

export const zsetAt = (draft: Draft, key: string): SortedSet =>
  modelAt<SortedSet>(draft, key, 'zset') ?? SortedSet.EMPTY;

/** Returns how many of them it had. */
export function removeMembers(draft: Draft, key: string, members: readonly string[]): number {
  const before = zsetAt(draft, key);
  const after = before.without(members);
  if (after.size === 0) draft.remove(key);
  else if (after.size < before.size) draft.rewrite(key, after);
  return before.size - after.size;
}

/** Replaces the key, and returns the size. */
export function storeMembers(draft: Draft, key: string, members: readonly Scored[]): number {
  if (members.length === 0) draft.remove(key);
  else draft.put(key, SortedSet.EMPTY.with(draft, members.toSorted(byScore)), NEVER);
  return members.length;
}
