/** What a restore and an export do with the held pops of a copy (ADR 0033): they put the elements back. */
import { concatBytes } from '../base/bytes.ts';
import type { GroupId, LogIndex } from '../base/units.ts';
import { encodeCommand } from '../core/command.ts';
import { latin1 } from '../core/commands/arguments.ts';
import { type Collection, spanOf } from '../core/commands/collection.ts';
import { encodeCommandList } from '../core/commands/payload.ts';
import { readCatalog } from '../core/engine/catalog.ts';
import type { StoreState } from '../core/engine/state.ts';
import type { RecordView } from '../core/engine/table/record.ts';
import { ENTRY_KIND, encodeEntry } from '../core/entry.ts';
import { forEachHeld, heldElements } from '../core/features/redelivery/draft-pops.ts';
import {
  type HeldPop,
  partsOf,
  readHeldPop,
  scoreOfWord,
  ticketIn,
} from '../core/features/redelivery/held-pop.ts';
import { TICKETS_MAX } from '../core/features/redelivery/table.ts';
import type { Counted, Value } from '../core/rdb/writer.ts';
import { HELD_MARK, OPERATION } from '../core/types.ts';
import type { ReturnedKey } from '../transfer/held-elements.ts';
import type { Replica } from './replica.ts';

/**
 * Puts back what the replica holds, as its leader would, and returns its state. That takes entries
 * which the log does not have, so the replica cannot apply the log afterwards.
 */
export function withPopsReturned(replica: Replica): StoreState {
  const { state } = replica;
  const { fence } = state;
  const { refusesWrites } = fence;
  // The copy may be that of a standby, or of a sealed cluster.
  fence.refusesWrites = false;
  for (let before = Number.POSITIVE_INFINITY; heldElements(state) < before; ) {
    before = heldElements(state);
    const held: { readonly ticket: string; readonly revision: number }[] = [];
    forEachHeld(state, (ticket, revision) => held.push({ ticket: latin1(ticket), revision }));
    held.sort((left, right) => right.revision - left.revision);
    for (let at = 0; at < held.length; at += TICKETS_MAX) {
      const tickets = held.slice(at, at + TICKETS_MAX).map(({ ticket }) => ticket);
      replica.apply(nextEntry(state, ['REDELIVER', 'RETURN', tickets.join('')]));
    }
  }
  fence.refusesWrites = refusesWrites;
  return state;
}

function nextEntry(state: StoreState, words: readonly string[]): Uint8Array {
  const value = encodeCommandList([{ words }]);
  const head = {
    kind: ENTRY_KIND.COMMANDS,
    group: state.config.group as GroupId,
    term: state.appliedTerm,
    index: (state.appliedIndex + 1) as LogIndex,
    stamp: state.logTime,
    count: 1,
  };
  return encodeEntry(head, encodeCommand({ operation: OPERATION.COMMANDS, value }));
}

export function heldPopsIn(state: StoreState): HeldPop[] {
  const tickets: Uint8Array[] = [];
  forEachHeld(state, (ticket) => tickets.push(Uint8Array.from(ticket)));
  const find = (name: Uint8Array) => readCatalog(state, name)?.value ?? null;
  return tickets.map((ticket) => readHeldPop(concatBytes(partsOf(spanOf(ticket), find)))!);
}

/** The held pops among the records of a catalog. */
export function heldPopsAmong(records: Iterable<RecordView>): HeldPop[] {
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

function joined<Item>(before: readonly Item[], own: Counted<Item>, after: readonly Item[]) {
  function* items() {
    for (const some of [before, own.items, after]) yield* some;
  }
  return { count: before.length + own.count + after.length, items: items() };
}

/** A key's value with its returned elements. `stored` is null if the key does not exist. */
export function valueWith(
  { type, before, after, members }: ReturnedKey,
  stored: { readonly value: Value; readonly collection: Collection } | null,
): Value {
  const none = { count: 0, items: [] };
  const value = stored?.value;
  if (type === 'list')
    return { type, ...joined(before, value?.type === type ? value : none, after) };
  const missing = members
    .filter(([member]) => stored?.collection.cells.find(spanOf(member)) !== true)
    .map(([member, score]) => ({ member, score: scoreOfWord(spanOf(score)) }));
  return { type, ...joined(missing, value?.type === type ? value : none, []) };
}
