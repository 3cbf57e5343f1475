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
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import { viewOf } from '../../core/commands/collection.ts';
import { readCatalog } from '../../core/engine/catalog.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { indexesOf } from '../../core/features/ranges/key-indexes.ts';
import { wordsPerElement } from '../../core/features/redelivery/held-pop.ts';
import { librariesRevision } from '../../core/features/scripts/stored-libraries.ts';
import {
  commandsOfCatalog,
  SEARCH_RECORD,
} from '../../core/features/search/definitions/catalog.ts';
import { searchOf } from '../../core/features/search/index/search-indexes.ts';
import { ringOf } from '../../core/router/ring.ts';
import type { Revisions } from '../../core/switch-over/history.ts';
import { jsonLine, lostLine } from '../../transfer/files/json-writer.ts';
import { type Carriers, carriersIn, leftOutText } from '../../transfer/holdings.ts';
import type { Part } from '../../transfer/parts.ts';
import {
  etcdItemsOf,
  type Item,
  itemsOf,
  type KeyFilter,
  librariesOf,
  recordAt,
  usersOf,
} from '../contents.ts';
import { heldPopsIn } from '../held-pops.ts';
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

/** The elements of the pops after `revision` that are still held. No key of this cluster has them. */
function* poppedLines(state: StoreState, revision: number): Generator<string> {
  const pops = heldPopsIn(state).filter((pop) => pop.revision > revision);
  for (const { database: db, key, end, words } of pops.sort((a, b) => a.revision - b.revision)) {
    for (let at = 0; at < words.length; at += wordsPerElement(end)) {
      const score = end === 'SCORE' ? { score: viewOf(words[at + 1]!) } : {};
      yield lostLine('popped', { db, key: viewOf(key), value: viewOf(words[at]!), ...score });
    }
  }
}

const KEYS: Finder = {
  *written({ old, shared }) {
    for (const [group, state] of old.entries()) {
      const isLost: KeyFilter = (database, bytes, from, to) => {
        const key = bytes.subarray(from, to);
        return recordAt(state, database, key)!.revision > shared[group]!.revision || isTooLong(key);
      };
      for (const item of itemsOf(state, state.logTime, isLost)) if (!item.isLeased) yield item;
      yield* poppedLines(state, shared[group]!.revision);
    }
  },
  *against({ old, opened, unverified }, active) {
    const ring = ringOf(old[0]!.settings!);
    const isRemoved: KeyFilter = (database, bytes, from, to) => {
      const key = bytes.subarray(from, to);
      if (recordAt(active, database, key)!.revision > opened.revision) return false;
      return recordAt(old[ring.ownerOf(key, 0, key.length)]!, database, key) === null;
    };
    for (const { database: db, key, isLeased } of itemsOf(active, active.logTime, isRemoved)) {
      const isUnverified = unverified.includes(ring.ownerOf(key, 0, key.length));
      if (!isLeased) yield lostLine(isUnverified ? 'absent' : 'removal', { db, key });
    }
  },
};

const ETCD: Finder = {
  *written({ old, shared }) {
    for (const { key, value, mod, isLeased } of etcdItemsOf(old[0]!)) {
      if (mod > shared[0]!.etcdRevision && !isLeased) yield lostLine('etcd-key', { key, value });
    }
  },
  *against({ old, opened, unverified }, active) {
    if (active.config.group !== 0) return;
    const kept = new Set(Array.from(etcdItemsOf(old[0]!), ({ key }) => latin1(key)));
    for (const { key, mod, isLeased } of etcdItemsOf(active)) {
      if (isLeased || mod > opened.etcdRevision || kept.has(latin1(key))) continue;
      yield lostLine(unverified.includes(0) ? 'etcd-absent' : 'etcd-removal', { key });
    }
  },
};

/** All users share one revision, and so do all libraries. A change of one saves them all. */
const FINDERS: Carriers<Finder> = {
  settings: 'left-out',
  users: {
    *written({ old, shared }) {
      if ((readCatalog(old[0]!, USERS_RECORD)?.revision ?? 0) <= shared[0]!.revision) return;
      for (const line of usersOf(old[0]!)) yield lostLine('user', { value: latin1Bytes(line) });
    },
  },
  indexes: {
    *against({ old }, state) {
      const { config, settings } = state;
      if (config.group !== settings!.groupCount - 1) return;
      const known = indexesOf(state).declared.map((it) => `${it.database} ${latin1(it.prefix)}`);
      for (const { database: db, prefix } of indexesOf(old.at(-1)!).declared) {
        if (!known.includes(`${db} ${latin1(prefix)}`)) yield lostLine('index', { db, prefix });
      }
    },
  },
  search: {
    *written({ old, shared }) {
      for (const [group, state] of old.entries()) {
        if ((readCatalog(state, SEARCH_RECORD)?.revision ?? 0) <= shared[group]!.revision) continue;
        for (const words of commandsOfCatalog(searchOf(state).catalog))
          yield lostLine('search', { value: latin1Bytes(JSON.stringify(words)) });
      }
    },
  },
  functions: {
    *written({ old, shared }) {
      if (librariesRevision(old[0]!) <= shared[0]!.revision) return;
      for (const value of librariesOf(old[0]!)) yield lostLine('library', { value });
    },
  },
  scripts: 'left-out',
  etcd: ETCD,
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
    for (const finder of [ETCD, KEYS]) {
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
