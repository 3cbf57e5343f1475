/** A node refuses a scan that could reach a closed key. So an export scans each open prefix. */

import { Glob } from '../../base/glob.ts';
import { EVERY_DATABASE, escapePattern, splitPattern } from '../../core/access/rights.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import type { ReadGrant } from '../../ports/reader.ts';
import type { Progress } from '../../terminal/progress.ts';
import type { ClusterConnection } from '../connection.ts';
import type { Batch, KeyReader } from '../reader.ts';

export interface Selection {
  /** The database to export, or null for all databases. */
  readonly db: number | null;
  readonly pattern: Uint8Array;
}

export const hasEveryName = ({ pattern }: Selection): boolean => /^\*+$/.test(latin1(pattern));

/**
 * Asks what the user may read. If a node lacks ACL READABLE, all keys are assumed, and the node may
 * refuse the scan.
 */
export async function readableOf(connection: ClusterConnection): Promise<ReadGrant[]> {
  const [reply] = await connection.send([['ACL', 'READABLE']]);
  if (reply!.kind === '-') return [{ name: '', isPrefix: true, database: EVERY_DATABASE }];
  return reply!.items.map(({ items: [kind, name, database] }) => ({
    name: textOf(name!)!,
    isPrefix: textOf(kind!) === 'prefix',
    database: textOf(database!) === null ? EVERY_DATABASE : Number(textOf(database!)),
  }));
}

/** The keys of one database that match a pattern, and that the user may read. */
export class Scope {
  /** Whether the user may read every key that matches the pattern. */
  readonly isWhole: boolean;
  readonly #pattern: Uint8Array;
  readonly #open: readonly ReadGrant[];

  constructor(readable: readonly ReadGrant[], db: number, pattern: Uint8Array) {
    const { start } = splitPattern(latin1(pattern));
    const own = readable.filter(({ database }) => database === EVERY_DATABASE || database === db);
    const covers = (outer: ReadGrant, inner: Omit<ReadGrant, 'database'>): boolean =>
      outer.isPrefix
        ? inner.name.startsWith(outer.name)
        : !inner.isPrefix && inner.name === outer.name;
    const open: ReadGrant[] = [];
    const widestFirst = own.toSorted(
      (left, right) => left.name.length - right.name.length || +right.isPrefix - +left.isPrefix,
    );
    for (const grant of widestFirst) {
      if (grant.name.startsWith(start) && !open.some((other) => covers(other, grant)))
        open.push(grant);
    }
    this.isWhole = own.some((grant) => covers(grant, { name: start, isPrefix: true }));
    this.#pattern = pattern;
    this.#open = open;
  }

  get isEmpty(): boolean {
    return !this.isWhole && this.#open.length === 0;
  }

  /** The prefixes that the user may scan. They cover the scope, except for keys that are granted by name. */
  get prefixes(): string[] {
    if (this.isWhole) return [splitPattern(latin1(this.#pattern)).start];
    return this.#open.filter(({ isPrefix }) => isPrefix).map(({ name }) => name);
  }

  /**
   * Counts the matching keys. Returns 0 if the user's rights hide some, because the cluster cannot
   * count the rest.
   */
  async count(reader: KeyReader, progress: Progress): Promise<number> {
    return this.isWhole ? await reader.count(this.#pattern, progress) : 0;
  }

  async *batches(reader: KeyReader, isWanted: (key: Uint8Array) => boolean): AsyncGenerator<Batch> {
    if (this.isWhole) return yield* reader.batches(this.#pattern, isWanted);
    const glob = new Glob(this.#pattern);
    const matches = (key: Uint8Array): boolean => glob.matches(key, 0, key.length) && isWanted(key);
    for (const { name, isPrefix } of this.#open) {
      if (isPrefix) yield* reader.batches(latin1Bytes(`${escapePattern(name)}*`), matches);
      else yield* reader.batchesOf([latin1Bytes(name)].filter(matches));
    }
  }
}
