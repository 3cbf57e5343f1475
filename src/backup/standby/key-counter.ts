/** Counts the keys of the importer's replicas, because its user may lack the right to ask the source. */
import type { StoreState } from '../../core/engine/state.ts';
import { recordsOf } from '../../core/engine/stored-records.ts';
import { HEAD_ONLY } from '../../core/engine/table/record.ts';
import { DATABASES, KEY_BYTES_MAX } from '../../core/types.ts';
import type { Counts } from '../../transfer/safety/counts.ts';

export function keyCounter(states: readonly StoreState[]): () => Counts {
  // Names above the limit stay behind, with a note. They are rare, so the first search usually is the last.
  let mayHaveLongKeys = true;
  return () => {
    const counts = new Map<number, number>();
    let hasLongKeys = false;
    for (const table of states.flatMap(({ tables }) => tables)) {
      if (table.database >= DATABASES) continue;
      let { keys } = table;
      for (const { keyBytes } of mayHaveLongKeys ? recordsOf(table, HEAD_ONLY) : []) {
        if (keyBytes > KEY_BYTES_MAX) keys--;
      }
      hasLongKeys ||= keys < table.keys;
      counts.set(table.database, keys + (counts.get(table.database) ?? 0));
    }
    mayHaveLongKeys = hasLongKeys;
    return counts;
  };
}
