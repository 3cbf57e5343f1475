/**
 * Finds the writes that a former source has, and that its standby never got (ADR 0076).
 *
 * The log may be gone, so revisions tell them. A key is lost if it is newer than the position at which
 * the standby opened. A removal is lost if the standby still has the key as the importer wrote it.
 *
 * That holds only for a group that still has the history which the standby copied (ADR 0076). Of any other
 * group every key counts as lost, and a key that it lacks is only *absent*: it may never have had it.
 */

import { USERS_RECORD } from '../../core/access/record.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { readCatalog } from '../../core/engine/catalog.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { recordAt } from '../../core/engine/stored-records.ts';
import { HEAD_ONLY } from '../../core/engine/table/record.ts';
import type { Holding, LostItem } from '../../core/features/holding.ts';
import { ringOf } from '../../core/router/ring.ts';
import type { Revisions } from '../../core/switch-over/history.ts';
import { jsonLine, lostLine } from '../../transfer/files/json-writer.ts';
import { type Carriers, carriersIn, leftOutText } from '../../transfer/holdings.ts';
import type { Part } from '../../transfer/parts.ts';
import { type Item, itemsOf, type KeyFilter, usersOf } from '../contents.ts';
import { isTooLong } from '../long-keys.ts';
import { partsOf } from '../restore/parts.ts';

/** Where the histories of the two clusters part. */
export interface Fork {
  /** For each group of the old cluster: the active one got all of its writes up to here. */
  readonly shared: readonly Revisions[];
  /** The groups of the old cluster that have another history than the standby copied, or cannot tell. */
  readonly unverified: readonly number[];
  /** All writes of the active cluster's own clients are above these revisions. */
  readonly opened: Revisions;
}

interface Search extends Fork {
  /** The groups of the old cluster. */
  readonly old: readonly StoreState[];
}

/** A key, or the line of another change. */
type Found = Iterable<Item | string>;

interface Finder {
  written?(search: Search): Found;
  /** What only a look at this group of the active cluster shows. */
  against?(search: Search, active: StoreState): Found;
}

function* linesOfLost(items: Iterable<LostItem> = []): Generator<string> {
  for (const [kind, fields] of items) yield lostLine(kind, fields);
}

const finderOf = ({ lostWrites }: Holding): Finder => ({
  *written({ old, shared }) {
    for (const [group, state] of old.entries())
      yield* linesOfLost(lostWrites?.written?.(state, shared[group]!));
  },
  against: (search, active) => linesOfLost(lostWrites?.against?.(search, active)),
});

const KEYS: Finder = {
  *written({ old, shared }) {
    for (const [group, state] of old.entries()) {
      const isLost: KeyFilter = (database, bytes, from, to) => {
        const key = bytes.subarray(from, to);
        const { revision } = recordAt(state, database, key, HEAD_ONLY)!;
        return revision > shared[group]!.revision || isTooLong(key);
      };
      for (const item of itemsOf(state, state.logTime, isLost)) if (!item.isLeased) yield item;
      for (const { stage, lostWrites } of HOLDINGS) {
        if (stage === 'in-keys') yield* linesOfLost(lostWrites?.written?.(state, shared[group]!));
      }
    }
  },
  *against({ old, opened, unverified }, active) {
    const ring = ringOf(old[0]!.settings!);
    const isRemoved: KeyFilter = (database, bytes, from, to) => {
      const key = bytes.subarray(from, to);
      if (recordAt(active, database, key, HEAD_ONLY)!.revision > opened.revision) return false;
      return recordAt(old[ring.ownerOf(key, 0, key.length)]!, database, key, HEAD_ONLY) === null;
    };
    for (const { database: db, key, isLeased } of itemsOf(active, active.logTime, isRemoved)) {
      const isUnverified = unverified.includes(ring.ownerOf(key, 0, key.length));
      if (!isLeased) yield lostLine(isUnverified ? 'absent' : 'removal', { db, key });
    }
  },
};

/** All users share one revision, so a change of one saves them all. */
const FINDERS: Carriers<Finder> = {
  settings: 'left-out',
  users: {
    *written({ old, shared }) {
      if ((readCatalog(old[0]!, USERS_RECORD)?.revision ?? 0) <= shared[0]!.revision) return;
      for (const line of usersOf(old[0]!)) yield lostLine('user', { value: latin1Bytes(line) });
    },
  },
  holding(holding) {
    if (holding.lostWrites === null) return 'left-out';
    return holding.stage === 'in-keys' ? 'with-keys' : finderOf(holding);
  },
  keys: KEYS,
  leases: 'left-out',
};

export const LEFT_OUT = leftOutText('the file', FINDERS);

/** Finds the lost writes. `written` and `against` yield them as the lines of the saved file. */
export class LostWrites {
  /** The number of keys that `kv import` can read from the file, and of the lines that it leaves out. */
  keys = 0;
  others = 0;
  readonly #search: Search;

  constructor(old: readonly StoreState[], fork: Fork) {
    this.#search = { ...fork, old };
  }

  *written(): Generator<string> {
    for (const finder of carriersIn(FINDERS)) yield* this.#lines(finder.written?.(this.#search));
  }

  *against(active: StoreState): Generator<string> {
    for (const finder of carriersIn(FINDERS))
      yield* this.#lines(finder.against?.(this.#search, active));
  }

  /** The number of lost keys, including etcd's, of which a file lacks a line. */
  unsavedKeys(hasLine: (line: string) => boolean): number {
    let count = 0;
    const others = HOLDINGS.filter(({ stage }) => stage === 'beside-keys').map(finderOf);
    for (const finder of [...others, KEYS]) {
      for (const change of finder.written!(this.#search)) {
        const lines: Iterable<string> = typeof change === 'string' ? [change] : linesOf(change);
        if (Array.from(lines, hasLine).includes(false)) count++;
      }
    }
    return count;
  }

  *#lines(found: Found = []): Generator<string> {
    for (const change of found) {
      if (typeof change === 'string') this.others++;
      else this.keys++;
      yield* typeof change === 'string' ? [change] : linesOf(change);
    }
  }
}

/** The last line has the expiry, so each part waits for the next. */
function* linesOf({ database: db, key, value, expiresAt }: Item): Generator<string> {
  const parts: Iterable<Part> =
    value instanceof Uint8Array ? [{ type: 'string', value }] : partsOf(value);
  let last: Part | null = null;
  for (const part of parts) {
    if (last !== null) yield jsonLine({ db, key, part: last, expiresAt: null, end: 'more' });
    last = part;
  }
  yield jsonLine({ db, key, part: last!, expiresAt, end: 'last' });
}
