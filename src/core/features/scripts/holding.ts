/** How the tools carry loaded scripts. Every group of a copy gets every script, because keys change their groups. */

import { getU64BE } from '../../../base/bytes.ts';
import { latin1Bytes } from '../../commands/arguments.ts';
import type { StoreState } from '../../engine/state.ts';
import { recordAt, recordsOf } from '../../engine/stored-records.ts';
import type { RecordView } from '../../engine/table/record.ts';
import { CATALOG_GROUP, SCRIPTS } from '../../types.ts';
import {
  type Holding,
  type Mirrored,
  type RestoreTarget,
  type Standby,
  toAll,
  type Write,
} from '../holding.ts';
import type { Talk } from '../talk.ts';
import { SHA_BYTES } from './forms.ts';
import { PLACE_BYTES } from './library.ts';

interface LoadedScript {
  readonly source: Uint8Array;
  /** Its place in the queue of scripts that may be evicted (library.ts), or 0 if it is pinned. */
  readonly place: number;
}

const scriptIn = ({ bytes, valueAt, valueBytes }: RecordView): LoadedScript => ({
  source: bytes.subarray(valueAt + PLACE_BYTES, valueAt + valueBytes),
  place: getU64BE(bytes, valueAt),
});

/** Returns a group's scripts in the order of their places. */
export function scriptsOf({ tables }: StoreState): LoadedScript[] {
  const table = tables.find(({ database }) => database === SCRIPTS);
  const scripts: LoadedScript[] = [];
  for (const record of table ? recordsOf(table) : []) {
    if (record.keyBytes === SHA_BYTES) scripts.push(scriptIn(record));
  }
  return scripts.sort((left, right) => left.place - right.place);
}

function* restoreAll(scripts: readonly LoadedScript[], target: RestoreTarget): Talk {
  for (let group = 0; group < target.ring.groups; group++) {
    const commands = scripts.map(({ source, place }) =>
      place === 0 ? ['SCRIPT', 'LOAD', source] : ['BACKUP', 'SCRIPT', group, source],
    );
    yield* target.writeAll(group, commands);
  }
}

function mirror(state: StoreState, { groups, sources }: Standby): Mirrored {
  const load = ({ source, place }: LoadedScript): Write[] =>
    toAll(groups, ['SCRIPT', place === 0 ? 'LOAD' : 'KEEP', source]);
  return {
    *writes(step) {
      // Group 0 is copied first.
      const isStart = step.kind === 'copy' && state.config.group === CATALOG_GROUP;
      if (isStart) yield* toAll(groups, ['SCRIPT', 'FLUSH']);
      if (step.kind !== 'round') return yield* scriptsOf(state).flatMap(load);
      if (step.flushed.has(SCRIPTS)) {
        yield* toAll(groups, ['SCRIPT', 'FLUSH']);
        // The sources are copied, because the other groups go on while a part of the round is sent.
        const all = sources.flatMap(scriptsOf);
        return yield* all.flatMap((it) => load({ ...it, source: it.source.slice() }));
      }
      for (const name of step.changed.get(SCRIPTS) ?? []) {
        const record = name.length === SHA_BYTES && recordAt(state, SCRIPTS, latin1Bytes(name));
        if (record) yield* load(scriptIn(record));
      }
    },
  };
}

export const LOADED_SCRIPTS: Holding = {
  name: 'loaded scripts',
  stage: 'before-keys',
  isData: false,
  fromRedis: [],
  count: (state, before) => Math.max(before, scriptsOf(state).length),
  restore: {
    whole: (target) => ({
      take(state) {
        const scripts = scriptsOf(state);
        target.counts.scripts = Math.max(target.counts.scripts, scripts.length);
        return restoreAll(scripts, target);
      },
    }),
  },
  standby: { mirror },
  rdb: null,
  lines: null,
  // No command lists the scripts.
  comparison: null,
  lostWrites: null,
};
