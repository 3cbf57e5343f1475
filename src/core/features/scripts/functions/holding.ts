/** How the tools carry libraries of functions. They take those of group 0, of which the other groups have copies. */
import type { Job } from '../../../budget/job.ts';
import { latin1 } from '../../../commands/arguments.ts';
import type { StoreState } from '../../../engine/state.ts';
import { CATALOG, CATALOG_GROUP } from '../../../types.ts';
import {
  type Holding,
  type Mirrored,
  mayHaveChanged,
  type RdbTarget,
  type RestoreTarget,
  type SpooledGroup,
  type Standby,
  toAll,
} from '../../holding.ts';
import { type Talk, textIn, type Words } from '../../talk.ts';
import { librariesRevision, storedLibraries } from '../stored-libraries.ts';
import { libraryKey, sourceIn } from './records.ts';

const HEAD_BYTES_SEARCHED = 256;
const ONLY_VALKEY = 'it says server for redis, so only Valkey may start on this file';

/** Returns the name of a library from its source, which need not be valid. */
export const libraryNameIn = (source: Uint8Array): string =>
  /name=(\w+)/.exec(latin1(source.subarray(0, HEAD_BYTES_SEARCHED)))?.[1] ?? '?';

export const librariesOf = (state: StoreState): Uint8Array[] =>
  state.config.group === CATALOG_GROUP ? storedLibraries(state).map(sourceIn) : [];

const loadsOf = (state: StoreState): Words[] =>
  librariesOf(state).map((source) => ['FUNCTION', 'LOAD', 'REPLACE', source]);

/** The backup's libraries replace those of every group. */
function* restoreAll(loads: readonly Words[], target: RestoreTarget): Talk {
  for (let group = 0; group < target.ring.groups; group++) {
    for (const words of [['FUNCTION', 'FLUSH'], ...loads]) yield* target.write(group, words);
  }
}

function mirrored(state: StoreState, standby: Standby): Mirrored {
  let revision = 0;
  return {
    *writes(step) {
      if (!mayHaveChanged(step, CATALOG) || revision === librariesRevision(state)) return;
      revision = librariesRevision(state);
      const flush = step.kind === 'copy' ? [] : [['FUNCTION', 'FLUSH']];
      for (const words of [...flush, ...loadsOf(state)]) yield* toAll(standby.groups, words);
    },
  };
}

/** Redis lacks the global `server`, and refuses a whole file with a library that it cannot load. */
const isOnlyForValkey = (source: string): boolean =>
  /(?<![\w.])server\.\w+\s*[({]/.test(source) && !/\blocal\s+server\b/.test(source);

function* writeToRdb(group: SpooledGroup, file: RdbTarget): Job {
  if (group.head.meta.group !== CATALOG_GROUP) return;
  const prefix = latin1(libraryKey(''));
  for (const { bytes, keyAt, valueAt, valueBytes } of group.catalog()) {
    if (!latin1(bytes.subarray(keyAt, valueAt)).startsWith(prefix)) continue;
    const source = sourceIn(bytes.subarray(valueAt, valueAt + valueBytes));
    if (isOnlyForValkey(latin1(source))) file.list(libraryNameIn(source), 'library', ONLY_VALKEY);
    yield* file.library(source);
  }
}

export const LIBRARIES: Holding = {
  name: 'functions',
  stage: 'before-keys',
  isData: false,
  fromRedis: ['follow', 'file'],
  count: (state, before) => before + librariesOf(state).length,
  restore: {
    whole: (target) => ({
      take(state) {
        const loads = loadsOf(state);
        target.counts.libraries += loads.length;
        return loads.length === 0 ? null : restoreAll(loads, target);
      },
    }),
  },
  standby: {
    mirror: (state, standby) =>
      state.config.group === CATALOG_GROUP ? mirrored(state, standby) : null,
  },
  rdb: { write: writeToRdb },
  lines: null,
  comparison: {
    form: 'listed',
    *list({ ask }) {
      const { kind, items } = yield* ask(['FUNCTION', 'LIST', 'WITHCODE']);
      if (kind === '-') return null;
      return new Map(items.map((it) => [textIn(it.items[1]!), textIn(it.items.at(-1)!)]));
    },
  },
  lostWrites: {
    // All libraries share one revision, so a change of one saves them all.
    *written(state, shared) {
      if (librariesRevision(state) <= shared.revision) return;
      for (const value of librariesOf(state)) yield ['library', { value }];
    },
  },
};
