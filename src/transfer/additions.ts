/** The elements that holdings add to the keys of an export, by the key that gets them. */
import { latin1 } from '../core/commands/arguments.ts';
import type { Addition } from '../core/features/holding.ts';
import type { Part } from './parts.ts';

const nameOf = (database: number, key: Uint8Array): string => `${database} ${latin1(key)}`;

export class Additions {
  readonly #keys = new Map<string, Addition>();

  constructor(all: readonly Addition[]) {
    this.add(all);
  }

  add(all: readonly Addition[]): void {
    for (const it of all) this.#keys.set(nameOf(it.database, it.key), it);
  }

  /** Removes and returns what is added to a key that exists. A key of another type gets nothing. */
  take(database: number, key: Uint8Array, type: string): Addition | null {
    if (this.#keys.size === 0) return null;
    const added = this.#keys.get(nameOf(database, key));
    this.#keys.delete(nameOf(database, key));
    return added?.type === type ? added : null;
  }

  /** The unexpired additions that no key has taken. Each creates its key. */
  restAt(nowMs: number): Addition[] {
    return [...this.#keys.values()].filter(({ expiresAt }) => (expiresAt ?? nowMs) >= nowMs);
  }
}

/** The parts that go before and after a key's own. A member that the key has keeps its own score. */
export function partsAround(added: Addition | null): readonly [Part[], Part[]] {
  if (added === null) return [[], []];
  const { type, before, after, members } = added;
  if (type === 'zset') return [members.map((elements) => ({ type, elements })), []];
  const each = (all: readonly Uint8Array[]) => all.map((it): Part => ({ type, elements: [it] }));
  return [each(before), each(after)];
}
