/**
 * The elements of held pops (ADR 0033), by the key that they go back to. An export adds them to that
 * key, because the nodes that could confirm them do not come along.
 */
import { latin1 } from '../core/commands/arguments.ts';
import { viewOf } from '../core/commands/collection.ts';
import { type HeldPop, readHeldPop } from '../core/features/redelivery/held-pop.ts';
import type { RespReply, Word } from '../core/protocol/resp/client.ts';
import type { Part } from './parts.ts';

export interface ReturnedKey {
  readonly database: number;
  readonly key: Uint8Array;
  readonly type: 'list' | 'zset';
  /** What goes before and after the elements of a list, in the list's order. */
  readonly before: readonly Uint8Array[];
  readonly after: readonly Uint8Array[];
  /** Each member of a sorted set once, with the text of its score. */
  readonly members: readonly (readonly [member: Uint8Array, score: Uint8Array])[];
  /** The expiry that the key gets if it does not exist, in Unix milliseconds. */
  readonly expiresAt: number | null;
}

const nameOf = (database: number, key: Uint8Array): string => `${database} ${latin1(key)}`;

/** `pops` are those of one key, oldest first. As in the store, the newest decides the type, the expiry and a score. */
function returnedKeyOf(pops: readonly HeldPop[]): ReturnedKey {
  const { database, key, end, expiresAt } = pops.at(-1)!;
  const wordsAt = (wanted: HeldPop['end']): Uint8Array[] =>
    pops.filter((it) => it.end === wanted).flatMap(({ words }) => words.map(viewOf));
  const scored = wordsAt('SCORE');
  const members = new Map<string, readonly [Uint8Array, Uint8Array]>();
  for (let at = 0; at < scored.length; at += 2) {
    members.set(latin1(scored[at]!), [scored[at]!, scored[at + 1]!]);
  }
  return {
    database,
    key: viewOf(key),
    type: end === 'SCORE' ? 'zset' : 'list',
    before: wordsAt('LEFT'),
    after: wordsAt('RIGHT').reverse(),
    members: [...members.values()],
    expiresAt,
  };
}

export class HeldElements {
  readonly #keys = new Map<string, ReturnedKey>();

  constructor(pops: readonly HeldPop[]) {
    const oldestFirst = pops.toSorted((left, right) => left.revision - right.revision);
    const byKey = Map.groupBy(oldestFirst, (it) => nameOf(it.database, viewOf(it.key)));
    for (const [name, own] of byKey) this.#keys.set(name, returnedKeyOf(own));
  }

  /** Removes and returns what goes back to a key that exists. A key of another type gets nothing. */
  take(database: number, key: Uint8Array, type: string): ReturnedKey | null {
    if (this.#keys.size === 0) return null;
    const returned = this.#keys.get(nameOf(database, key));
    this.#keys.delete(nameOf(database, key));
    return returned?.type === type ? returned : null;
  }

  /** The unexpired keys that nobody has taken. Their last elements are held, so they do not exist. */
  restAt(nowMs: number): ReturnedKey[] {
    return [...this.#keys.values()].filter(({ expiresAt }) => (expiresAt ?? nowMs) >= nowMs);
  }
}

/** The parts that go before and after a key's own. A member that the key has keeps its own score. */
export function partsAround(returned: ReturnedKey | null): readonly [Part[], Part[]] {
  if (returned === null) return [[], []];
  const { type, before, after, members } = returned;
  if (type === 'zset') return [members.map((elements) => ({ type, elements })), []];
  const each = (all: readonly Uint8Array[]) => all.map((it): Part => ({ type, elements: [it] }));
  return [each(before), each(after)];
}

/**
 * Visits the tickets and the pops that one group holds. It returns false if the command is refused,
 * as it is for a group that does not exist, and without the right `admin`.
 */
export async function listHeldPops(
  group: number,
  send: (words: Word[]) => Promise<RespReply>,
  visit: (ticket: Uint8Array, pop: HeldPop) => void,
): Promise<boolean> {
  for (let after: Word = ''; ; ) {
    const { kind, items }: RespReply = await send(['REDELIVER', 'LIST', `${group}`, after]);
    if (kind === '-') return false;
    if (items.length === 0) return true;
    for (let at = 0; at < items.length; at += 2) {
      visit(items[at]!.value!, readHeldPop(items[at + 1]!.value!)!);
    }
    after = items.at(-2)!.value!;
  }
}
