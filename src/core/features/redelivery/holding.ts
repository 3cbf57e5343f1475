/**
 * How the tools carry held pops (ADR 0033). A restore and an export put the elements back into their
 * keys, because the nodes that could confirm them do not come along. A standby gets the pops
 * themselves, and its groups put the elements back when they open.
 */
import { concatBytes } from '../../../base/bytes.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { type Span, spanOf, viewOf } from '../../commands/collection.ts';
import { readCatalog } from '../../engine/catalog.ts';
import type { StoreState } from '../../engine/state.ts';
import type { RecordView } from '../../engine/table/record.ts';
import { HELD_MARK, HELD_NAME_BYTES } from '../../types.ts';
import type { Addition, Holding, Mirrored, MirrorStep, Standby, Write } from '../holding.ts';
import type { Ask, KeyRing, Reply, Talk } from '../talk.ts';
import { forEachHeld, heldElements } from './draft-pops.ts';
import {
  cutIntoParts,
  type HeldPop,
  partsOf,
  readHeldPop,
  ticketIn,
  wordsPerElement,
} from './held-pop.ts';
import { TICKETS_MAX } from './table.ts';

const storedParts = (state: StoreState, ticket: Uint8Array): Uint8Array[] =>
  partsOf(spanOf(ticket), (name) => readCatalog(state, name)?.value ?? null);

function popsIn(state: StoreState): HeldPop[] {
  const tickets: Uint8Array[] = [];
  forEachHeld(state, (ticket) => tickets.push(Uint8Array.from(ticket)));
  return tickets.map((ticket) => readHeldPop(concatBytes(storedParts(state, ticket)))!);
}

/** Returns the held pops among the records of a catalog. */
function popsAmong(records: Iterable<RecordView>): HeldPop[] {
  const values = new Map<string, Uint8Array>();
  const tickets: Uint8Array[] = [];
  for (const { bytes, keyAt, keyBytes, valueAt, valueBytes } of records) {
    if (bytes[keyAt] !== HELD_MARK) continue;
    const name = Uint8Array.from(bytes.subarray(keyAt, keyAt + keyBytes));
    values.set(latin1(name), Uint8Array.from(bytes.subarray(valueAt, valueAt + valueBytes)));
    const ticket = ticketIn(spanOf(name));
    if (ticket !== null) tickets.push(ticket);
  }
  const find = (name: Uint8Array) => values.get(latin1(name)) ?? null;
  return tickets.map((ticket) => readHeldPop(concatBytes(partsOf(spanOf(ticket), find)))!);
}

/**
 * Visits the tickets and the pops that one group holds. It returns false if the command is refused,
 * as it is for a group that does not exist, and without the right `admin`.
 */
function* listPops(
  group: number,
  ask: Ask,
  visit: (ticket: Uint8Array, pop: HeldPop) => void,
): Talk<boolean> {
  for (let after: string | Uint8Array = ''; ;) {
    const { kind, items }: Reply = yield* ask(['REDELIVER', 'LIST', `${group}`, after]);
    if (kind === '-') return false;
    if (items.length === 0) return true;
    for (let at = 0; at < items.length; at += 2) {
      visit(items[at]!.value!, readHeldPop(items[at + 1]!.value!)!);
    }
    after = items.at(-2)!.value!;
  }
}

/** Returns the writes that remove all held pops of a cluster, so that none returns into a new copy. */
export function* forgetPops(groups: readonly number[], ask: Ask): Talk<Write[]> {
  const writes: Write[] = [];
  for (const group of groups)
    yield* listPops(group, ask, (ticket) =>
      writes.push([group, 0, ['REDELIVER', 'CONFIRM', ticket]]),
    );
  return writes;
}

/** Yields the commands that put back all held elements, the newest first, as the group's leader would. */
function* returnAll(state: StoreState): Generator<string[]> {
  for (let before = Number.POSITIVE_INFINITY; heldElements(state) < before;) {
    before = heldElements(state);
    const held: { readonly ticket: string; readonly revision: number }[] = [];
    forEachHeld(state, (ticket, revision) => held.push({ ticket: latin1(ticket), revision }));
    held.sort((left, right) => right.revision - left.revision);
    for (let at = 0; at < held.length; at += TICKETS_MAX) {
      const tickets = held.slice(at, at + TICKETS_MAX).map(({ ticket }) => ticket);
      yield ['REDELIVER', 'RETURN', tickets.join('')];
    }
  }
}

const oldestFirst = (pops: readonly HeldPop[]): HeldPop[] =>
  pops.toSorted((left, right) => left.revision - right.revision);

/** `pops` are those of one key, oldest first. As in the store, the newest decides the type, the expiry and a score. */
function additionOf(pops: readonly HeldPop[]): Addition {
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

function additionsOf(pops: readonly HeldPop[]): Addition[] {
  const byKey = Map.groupBy(oldestFirst(pops), (it) => `${it.database} ${latin1(viewOf(it.key))}`);
  return Array.from(byKey.values(), additionOf);
}

const ownerOf = (ring: KeyRing, { source, at, bytes }: Span): number =>
  ring.ownerOf(source, at, at + bytes);

/**
 * Keeps the held pops of one group of the source at a standby. Most pops are confirmed within their
 * round, and are never sent.
 *
 * A large step may arrive only in part. So its new pops come before the keys, and the ends of pops
 * after them. In this order, each element is always in its key or in a pop.
 */
class MirroredPops implements Mirrored {
  readonly #state: StoreState;
  readonly #standby: Standby;
  /** The group of the standby that has each pop, by its ticket. */
  readonly #sent = new Map<string, number>();
  /** The tickets of the pops that have changed since the last step. */
  #changed = new Set<string>();
  /** The writes for the pops of this step that were confirmed or returned. */
  #ends: Write[] = [];

  constructor(state: StoreState, standby: Standby) {
    this.#state = state;
    this.#standby = standby;
  }

  claims(name: Uint8Array): boolean {
    if (name[0] === HELD_MARK) this.#changed.add(latin1(name.subarray(1, HELD_NAME_BYTES)));
    return name[0] === HELD_MARK;
  }

  /** Before it catches up, it finds what an earlier importer or the standby itself has left there. */
  *prepare({ kind }: MirrorStep): Talk {
    const standby = this.#standby;
    if (kind !== 'catch-up') return;
    for (const group of standby.groups) {
      yield* listPops(group, standby.ask, (ticket, { key }) => {
        const isOwn = ownerOf(standby.sourceRing, key) === this.#state.config.group;
        if (isOwn) this.#sent.set(latin1(ticket), group);
      });
    }
  }

  *writes({ kind }: MirrorStep): Generator<Write> {
    const tickets = kind === 'round' ? this.#changed : new Set(this.#sent.keys());
    [this.#changed, this.#ends] = [new Set(), []];
    if (kind !== 'round') forEachHeld(this.#state, (ticket) => tickets.add(latin1(ticket)));
    for (const name of tickets) {
      const ticket = latin1Bytes(name);
      const bytes = concatBytes(storedParts(this.#state, ticket));
      const pop = readHeldPop(bytes);
      const holder = this.#sent.get(name);
      if (pop === null) {
        this.#sent.delete(name);
        if (holder !== undefined) this.#ends.push([holder, 0, ['REDELIVER', 'CONFIRM', ticket]]);
        continue;
      }
      const group = ownerOf(this.#standby.ring, pop.key);
      this.#sent.set(name, group);
      yield [group, 0, ['REDELIVER', 'COPY', ticket, ...cutIntoParts(bytes)]];
    }
  }

  writesAfterKeys(): Iterable<Write> {
    return this.#ends;
  }
}

export const HELD_POPS: Holding = {
  name: 'popped elements',
  stage: 'in-keys',
  isData: true,
  fromRedis: null,
  count: (state, before) => before + heldElements(state),
  restore: { settle: returnAll },
  standby: { mirror: (state, standby) => new MirroredPops(state, standby) },
  rdb: { additions: (group) => additionsOf(popsAmong(group.catalog())) },
  lines: {
    // Only an admin can read the pops.
    *additions({ ask }, wants) {
      const pops: HeldPop[] = [];
      const visit = (_: Uint8Array, pop: HeldPop): void => {
        if (wants({ database: pop.database, key: viewOf(pop.key) })) pops.push(pop);
      };
      let groups = 0;
      while (yield* listPops(groups, ask, visit)) groups++;
      return groups === 0 ? null : additionsOf(pops);
    },
  },
  comparison: null,
  lostWrites: {
    // No key of the former source has the elements of the pops that it still holds.
    *written(state, shared) {
      const pops = popsIn(state).filter(({ revision }) => revision > shared.revision);
      for (const { database: db, key, end, words } of oldestFirst(pops)) {
        for (let at = 0; at < words.length; at += wordsPerElement(end)) {
          const score = end === 'SCORE' ? { score: viewOf(words[at + 1]!) } : {};
          yield ['popped', { db, key: viewOf(key), value: viewOf(words[at]!), ...score }];
        }
      }
    },
  },
};
