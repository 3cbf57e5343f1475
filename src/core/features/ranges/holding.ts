/** How the tools carry the declared prefixes. A cluster derives each index from its keys. */
import { equalBytes } from '../../../base/bytes.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import type { StoreState } from '../../engine/state.ts';
import { CATALOG } from '../../types.ts';
import {
  type Holding,
  type KeyName,
  type Mirrored,
  mayHaveChanged,
  type RestoreTarget,
  recordIn,
  type ServingTarget,
  type Standby,
  toAll,
  type Write,
} from '../holding.ts';
import { type Ask, type Talk, textIn } from '../talk.ts';
import { type Declared, INDEXES_RECORD, readDeclared } from './declared.ts';
import { indexesOf } from './key-indexes.ts';

const declaredIn = (state: StoreState): readonly Declared[] => indexesOf(state).declared;

const nameOf = ({ database, prefix }: Declared): string => `${database} ${latin1(prefix)}`;

/** Every group with keys has a copy of the declarations, so the tools take those of the last one. */
const isLastGroup = ({ config, settings }: StoreState): boolean =>
  config.group === settings!.groupCount - 1;

/** The cluster's own indexes stay, and may leave no room. That is no reason to keep it closed. */
function* restoreAll(indexes: readonly Declared[], target: RestoreTarget): Talk {
  for (const { database, prefix } of indexes) {
    let refusal: string | null = null;
    for (let group = 0; group < target.ring.groups && refusal === null; group++) {
      refusal = yield* target.offer(group, database, ['INDEX', 'ADD', prefix]);
    }
    if (refusal === null) continue;
    target.counts.indexes--;
    const name = `${target.printable(prefix)} in database ${database}`;
    target.miss({ part: RANGE_INDEXES, text: `the index of ${name} is left out: ${refusal}` });
  }
}

/** Returns the names of a cluster's indexes as the keys of a map, or null if the user may not list them. */
function* listNames(ask: Ask): Talk<Map<string, string> | null> {
  const { kind, items } = yield* ask(['INDEX', 'LIST']);
  if (kind === '-') return null;
  return new Map(items.map((it) => [`${textIn(it.items[3]!)} ${textIn(it.items[1]!)}`, '']));
}

function coversAny(
  { database, prefix }: { readonly database: number; readonly prefix: Uint8Array },
  names: Iterable<KeyName>,
): boolean {
  for (const name of names) {
    const start = name.key.subarray(0, prefix.length);
    if (name.database === database && equalBytes(start, prefix)) return true;
  }
  return false;
}

/** A flush keeps these indexes. So somebody may have removed a missing one on purpose, and it is only a gap. */
function* missIndexesOf(
  state: StoreState,
  keys: () => Iterable<KeyName>,
  target: ServingTarget,
): Talk {
  const held = declaredIn(state).length === 0 ? null : yield* listNames(target.ask);
  for (const index of declaredIn(state).filter((it) => !held?.has(nameOf(it)))) {
    if (!coversAny(index, keys())) continue;
    const name = `the index of ${target.printable(index.prefix)} in database ${index.database}`;
    const text = `the cluster ${held ? 'lacks' : 'may lack'} ${name}. INDEX ADD declares it`;
    target.miss({ part: RANGE_INDEXES, text });
  }
}

/** The standby's own indexes stay, because its readers may need them. */
function mirrored(state: StoreState, { groups }: Standby): Mirrored {
  const withKeys = groups.length === 1 ? groups : groups.slice(1);
  const prefixIn = (name: string) => latin1Bytes(name.slice(name.indexOf(' ') + 1));
  const change = (verb: string, name: string): Write[] =>
    toAll(withKeys, ['INDEX', verb, prefixIn(name)], Number.parseInt(name, 10));
  let held: string[] = [];
  return {
    *writes(step) {
      if (!mayHaveChanged(step, CATALOG)) return;
      const before = held;
      held = declaredIn(state).map(nameOf);
      for (const name of before) if (!held.includes(name)) yield* change('REMOVE', name);
      for (const name of held) if (!before.includes(name)) yield* change('ADD', name);
    },
  };
}

export const RANGE_INDEXES: Holding = {
  name: 'indexes',
  stage: 'before-keys',
  isData: true,
  fromRedis: null,
  count: (state, before) => Math.max(before, declaredIn(state).length),
  *isIn(database, ask) {
    return (yield* listNames(ask))?.keys().some((it) => it.startsWith(`${database} `)) ?? true;
  },
  restore: {
    whole: (target) => ({
      take(state) {
        if (!isLastGroup(state)) return null;
        target.counts.indexes = declaredIn(state).length;
        return restoreAll(declaredIn(state), target);
      },
    }),
    afterSomeKeys: missIndexesOf,
  },
  standby: { mirror: (state, standby) => (isLastGroup(state) ? mirrored(state, standby) : null) },
  rdb: {
    missing(group, wanted, { printable }) {
      const { meta, settings } = group.head;
      const record = meta.group === settings.groupCount - 1 && recordIn(group, INDEXES_RECORD);
      return (record ? readDeclared(record) : [])
        .filter(({ database }) => (wanted ?? database) === database)
        .map(({ database, prefix }) => [
          printable(prefix),
          'index',
          `left out of database ${database}`,
        ]);
    },
  },
  lines: null,
  comparison: {
    form: 'listed',
    list: ({ ask }) => listNames(ask),
  },
  lostWrites: {
    *against({ old }, active) {
      if (!isLastGroup(active)) return;
      const known = declaredIn(active).map(nameOf);
      for (const index of declaredIn(old.at(-1)!)) {
        if (known.includes(nameOf(index))) continue;
        yield ['index', { db: index.database, prefix: index.prefix }];
      }
    },
  },
};
