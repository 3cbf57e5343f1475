/** Counts the keys of the importer's replicas, because its user may lack the right to ask the source. */
import type { StoreState } from '../../core/engine/state.ts';
import { recordsOf } from '../../core/engine/stored-records.ts';
import { DATABASES, KEY_BYTES_MAX } from '../../core/types.ts';
import type { Counts } from '../../transfer/safety/counts.ts';

export class KeyCounter {
  readonly #states: () => readonly StoreState[];
  /** Names above the limit stay behind, with a note. They are rare, so the first search usually is the last. */
  #mayHaveLongKeys = true;

  constructor(states: () => readonly StoreState[]) {
    this.#states = states;
  }

  counts(): Counts {
    const counts = new Map<number, number>();
    let hasLongKeys = false;
    for (const table of this.#states().flatMap(({ tables }) => tables)) {
      if (table.database >= DATABASES) continue;
      let { keys } = table;
      for (const { keyBytes } of this.#mayHaveLongKeys ? recordsOf(table) : []) {
        if (keyBytes > KEY_BYTES_MAX) keys--;
      }
      hasLongKeys ||= keys < table.keys;
      counts.set(table.database, keys + (counts.get(table.database) ?? 0));
    }
    this.#mayHaveLongKeys = hasLongKeys;
    return counts;
  }
}
