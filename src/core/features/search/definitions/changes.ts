/**
 * The commands that create, alter and drop indexes and aliases. They change only the catalog's record.
 * The store then changes the indexes to match it.
 *
 * Each needs the rights to read and to write all keys that the index covers.
 */

import { ACCESS } from '../../../access/rights.ts';
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import { SINCE } from '../../../capabilities.ts';
import { type Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import type { Run } from '../../../commands/row.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { storeOf } from '../../../engine/transactions/call.ts';
import { noteAction } from '../../audit/public.ts';
import { searchSpaceOf } from '../index/search-indexes.ts';
import { indexNamed, SEARCH_RECORD_BYTES_MAX, type SearchCatalog } from './catalog.ts';
import {
  ALIASES_MAX,
  coversKey,
  DEFINITION_BYTES_MAX,
  type Definition,
  formatAt,
  INDEXES_PER_KEY_MAX,
  isLangGraphStore,
  NAME_BYTES_MAX,
  SEARCH_INDEXES_MAX,
} from './definition.ts';
import { findDefinition, noSuchIndex, openIndex } from './open.ts';
import { FIRST_UNSTORED, NO_DOCUMENT } from './reader.ts';
import { DROP_STEP } from './rows.ts';
import { DEFINITION_TOO_LONG, readDefinition, withAttributes } from './schema.ts';

/** The work of reading one byte of a definition. */
const SCHEMA_BYTE_WORK = 16 * WORK.STEP;
/** Longer commands are refused before their words are copied. */
const SENT_BYTES_MAX = 16 * DEFINITION_BYTES_MAX;
/** If the reply waits for later entries, FT.DROPINDEX DD deletes at most so many keys in its own request. */
const AWAITED_AT_ONCE_MAX = 4096;
/** The same if another index may have those keys. Their terms then count towards the request's limit on indexing. */
const SHARED_AT_ONCE_MAX = 16;

/** Redis OM for Node.js forgives a failed FT.DROPINDEX only if this is the whole error. */
const UNKNOWN_INDEX = 'Unknown index name';

export const NOT_ALL_KEYS = 'NOPERM No permissions to access all the keys that the index covers';

export const mayAccess = (keys: KeySpace, access: number, { prefixes }: Definition): boolean =>
  prefixes.every((prefix) => searchSpaceOf(keys).allows(access, prefix));

/** From level 8, only a caller who may read some key of an index learns its name and its definition. */
export const maySee = (keys: KeySpace, { prefixes }: Definition): boolean =>
  keys.level < SINCE.fullerSearch || prefixes.some((it) => searchSpaceOf(keys).readsSome(it));

/** Libraries look for different words, each those of the server that it was written for. So the error has them all. */
export function missingIndex(keys: KeySpace, args: Arguments): string {
  const text = `${args.quoted(1)}: no such index`;
  const isFull = keys.level >= SINCE.fullerSearch;
  return noSuchIndex(keys, isFull ? `${UNKNOWN_INDEX} ${text}, index not found` : text);
}

/** Finds the index that a word names. A word of any length costs little. */
export const definitionAt = (keys: KeySpace, args: Arguments, word = 1): Definition | null =>
  args.bytes[word]! > NAME_BYTES_MAX ? null : findDefinition(keys, args.text(word));

/** Null: they are too long for a definition. */
function wordsFrom(args: Arguments, first: number, keys: KeySpace): string[] | null {
  if (args.spanBytes > SENT_BYTES_MAX || args.count > DEFINITION_BYTES_MAX) return null;
  keys.charge(SCHEMA_BYTE_WORK * args.spanBytes);
  return Array.from({ length: args.count - first }, (_, word) => args.text(first + word));
}

export function change(keys: KeySpace, out: RespWriter, changed: Partial<SearchCatalog>): void {
  if (searchSpaceOf(keys).change({ ...searchSpaceOf(keys).catalog, ...changed }))
    out.raw('+OK\r\n');
  else out.error(`ERR All indexes' definitions have at most ${SEARCH_RECORD_BYTES_MAX} bytes`);
}

/** Null: this group, to which the index's name has led, has all keys that the index covers. */
export function placementFault(
  keys: Pick<KeySpace, 'holdsPrefix' | 'isHome' | 'spreadPrefixes'>,
  { name, prefixes }: Definition,
): string | null {
  const isHeld = (prefix: string): boolean =>
    keys.holdsPrefix(latin1Bytes(prefix)) || (prefix === '' && keys.isHome);
  const outside = prefixes.find((prefix) => !isHeld(prefix));
  if (outside === undefined && (keys.isHome || isHeld(name))) return null;
  const prefix = outside ?? prefixes[0]!;
  return (
    `ERR An index and its keys must lie in one group, but '${name}' and the keys with the prefix ` +
    `'${prefix}' do not. ${placementAdvice(keys.spreadPrefixes, prefix)}`
  );
}

/** With a home group, a tag places only a name that starts with a spread prefix. */
function placementAdvice(spreadPrefixes: string, prefix: string): string {
  if (spreadPrefixes === '') {
    return (
      "Give the index's name and its prefixes the same hash tag, as in {app}index and {app}doc:, " +
      'or form the cluster with --spread-prefixes for its other keys.'
    );
  }
  const all = spreadPrefixes.split(' ');
  const spread = all.find((it) => prefix.startsWith(it) || it.startsWith(prefix)) ?? all[0];
  return (
    `The keys that start with ${spread} are spread. To index such keys, start the index's name and its ` +
    `prefixes with ${spread} and the same hash tag, as in ${spread}{app}index and ${spread}{app}doc:. ` +
    'To index other keys, use a name and prefixes that no spread key can start with.'
  );
}

/** Whether some key would be in too many indexes. Such a key starts with the longest of their prefixes. */
function* isCrowded(keys: KeySpace, added: Definition): Job<boolean> {
  const others = searchSpaceOf(keys).catalog.indexes.filter(
    ({ keyType }) => keyType === added.keyType,
  );
  if (others.length < INDEXES_PER_KEY_MAX) return false;
  const prefixes = [added, ...others].flatMap((index) => index.prefixes);
  for (const prefix of new Set(prefixes)) {
    keys.spend(WORK.STEP * added.prefixes.length);
    if (keys.isDue) yield;
    if (!coversKey(added, prefix)) continue;
    keys.charge(WORK.STEP * prefixes.length);
    if (others.filter((index) => coversKey(index, prefix)).length >= INDEXES_PER_KEY_MAX)
      return true;
  }
  return false;
}

const CANNOT_SKIP =
  'ERR SKIPINITIALSCAN is not supported if keys with the prefixes may exist: an index always has all of ' +
  'its keys. Leave the option out, and they are indexed in the background. Or use a new prefix.';

/** Below feature level 8 the option is accepted, and has no effect. */
function* cannotSkip(keys: KeySpace, definition: Definition): Job<boolean> {
  if (keys.level < SINCE.packedIndexes || keys.isFollowing) return false;
  return yield* searchSpaceOf(keys).hasKeysOf(definition);
}

export function* create(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  if (keys.database !== 0) return out.error('Cannot create index on db != 0');
  if (definitionAt(keys, args) !== null) return out.error('Index already exists');
  const words = wordsFrom(args, 1, keys);
  const added =
    words === null
      ? DEFINITION_TOO_LONG
      : readDefinition(searchSpaceOf(keys).freeId, words, formatAt(keys.level));
  if (typeof added === 'string') return out.error(added);
  if (!mayAccess(keys, ACCESS.BOTH, added)) return out.error(NOT_ALL_KEYS);
  const fault = placementFault(keys, added);
  if (fault !== null) return out.error(fault);
  const { indexes, dropping } = searchSpaceOf(keys).catalog;
  if (indexes.length + dropping.length >= SEARCH_INDEXES_MAX) {
    return out.error(`ERR There are at most ${SEARCH_INDEXES_MAX} search indexes. Drop one first.`);
  }
  if (yield* isCrowded(keys, added)) {
    return out.error(
      `ERR At most ${INDEXES_PER_KEY_MAX} indexes may cover one key. Drop one, or use another prefix.`,
    );
  }
  const skips = added.options.includes('SKIPINITIALSCAN');
  if (skips && (yield* cannotSkip(keys, added))) return out.error(CANNOT_SKIP);
  change(keys, out, { indexes: [...indexes, added] });
}

/** Below feature level 8, the index is built again from the start, under a new id. */
export function* alter(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const old = definitionAt(keys, args);
  if (old === null) return out.error(missingIndex(keys, args));
  if (!mayAccess(keys, ACCESS.BOTH, old)) return out.error(NOT_ALL_KEYS);
  const schemaAt = args.is(2, 'SKIPINITIALSCAN') ? 3 : 2;
  if (!args.is(schemaAt, 'SCHEMA') || !args.is(schemaAt + 1, 'ADD')) {
    return out.error('ERR FT.ALTER takes SCHEMA ADD and the new attributes');
  }
  const words = wordsFrom(args, schemaAt + 2, keys);
  keys.charge(SCHEMA_BYTE_WORK * old.words.join(' ').length);
  const id = keys.level >= SINCE.packedIndexes ? old.id : searchSpaceOf(keys).freeId;
  const altered = words === null ? DEFINITION_TOO_LONG : withAttributes(id, old, words);
  if (typeof altered === 'string') return out.error(altered);
  if (id === old.id && isLangGraphStore(altered.attributes) !== isLangGraphStore(old.attributes)) {
    return out.error(
      "ERR FT.ALTER cannot make this an index of LangGraph's store. Create it again.",
    );
  }
  if (schemaAt === 3 && (yield* cannotSkip(keys, old))) return out.error(CANNOT_SKIP);
  const indexes = searchSpaceOf(keys).catalog.indexes.map((index) =>
    index === old ? altered : index,
  );
  change(keys, out, { indexes });
}

export function* dropIndex(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const { indexes, dropping, aliases, synonyms } = searchSpaceOf(keys).catalog;
  if (args.count === 4 && args.is(2, DROP_STEP.AWAIT)) {
    const id = args.integer(3);
    return dropping.some((index) => index.id === id) ? out.integer(id!) : out.raw('+OK\r\n');
  }
  const dropped = definitionAt(keys, args);
  const isFull = keys.level >= SINCE.fullerSearch;
  if (dropped === null)
    return out.error(isFull ? noSuchIndex(keys, UNKNOWN_INDEX) : missingIndex(keys, args));
  const isAwaited = args.is(2, DROP_STEP.BEGIN);
  const deletes = isAwaited || args.is(2, 'DD');
  if (args.count > (deletes ? 3 : 2)) return out.error('Unknown argument');
  if (!mayAccess(keys, ACCESS.BOTH, dropped)) return out.error(NOT_ALL_KEYS);
  let most = searchSpaceOf(keys).deletedAtOnceMax;
  if (isAwaited) {
    const isShared = yield* sharesKeys(keys, dropped);
    most = Math.min(most, isShared ? SHARED_AT_ONCE_MAX : AWAITED_AT_ONCE_MAX);
  }
  const hasKeysLeft = deletes ? yield* deleteKeys(keys, dropped, most) : false;
  if (typeof hasKeysLeft === 'string') return out.error(hasKeysLeft);
  searchSpaceOf(keys).change({
    indexes: indexes.filter((index) => index !== dropped),
    dropping: hasKeysLeft ? [...dropping, dropped] : dropping,
    aliases: new Map([...aliases].filter(([, name]) => name !== dropped.name)),
    synonyms: new Map([...synonyms].filter(([name]) => name !== dropped.name)),
  });
  if (deletes && isFull) {
    const words = ['FT.DROPINDEX', dropped.name, 'DD', 'PREFIX', ...dropped.prefixes];
    noteAction(storeOf(keys), { kind: 'delete', database: 0, words });
  }
  if (hasKeysLeft && isAwaited) out.integer(dropped.id);
  else out.raw('+OK\r\n');
}

/** Whether some key could be a document of this index and of another. */
function* sharesKeys(keys: KeySpace, index: Definition): Job<boolean> {
  for (const other of searchSpaceOf(keys).catalog.indexes) {
    if (other === index || other.keyType !== index.keyType) continue;
    for (const prefix of other.prefixes) {
      if (index.prefixes.some((own) => own.startsWith(prefix) || prefix.startsWith(own)))
        return true;
      keys.charge(WORK.STEP * index.prefixes.length);
      if (keys.isDue) yield;
    }
  }
  return false;
}

/** Returns whether the stored documents are left to later entries, or the text of an error. */
function* deleteKeys(
  keys: KeySpace,
  dropped: Definition,
  atOnceMax: number,
): Job<boolean | string> {
  const index = yield* openIndex(keys, dropped);
  if (typeof index === 'string') return index;
  const isLarge = index.documentCount > atOnceMax;
  const all = index.all();
  let document = all.seek(isLarge ? FIRST_UNSTORED : 0);
  // Deleting a key changes pages, so the names are collected first.
  const names: string[] = [];
  for (; document !== NO_DOCUMENT; document = all.next()) {
    names.push(index.keyOf(document));
    keys.charge(names.at(-1)!.length);
    if (keys.isDue) yield;
  }
  for (const name of names) {
    keys.remove(keys.named(latin1Bytes(name)));
    keys.spend(WORK.KEY + name.length);
    if (keys.isDue) yield;
  }
  return isLarge;
}

/** Whether the alias in word 1 names an index that the caller may not change. */
function isForbidden(keys: KeySpace, args: Arguments): boolean {
  const named = definitionAt(keys, args);
  return named !== null && !mayAccess(keys, ACCESS.BOTH, named);
}

export const setAlias =
  (mayReplace: boolean): Run =>
  (args, keys, out) => {
    if (args.bytes[1]! > NAME_BYTES_MAX) {
      return out.error(`ERR An alias has at most ${NAME_BYTES_MAX} bytes`);
    }
    const { catalog } = searchSpaceOf(keys);
    const alias = args.text(1);
    const index = definitionAt(keys, args, 2);
    if (index === null || index.name !== args.text(2)) {
      const hint = keys.isOnlyGroup ? '' : '. An alias needs the same hash tag as its index.';
      return out.error(noSuchIndex(keys, `Unknown index name (or name is an alias itself)${hint}`));
    }
    if (indexNamed(catalog, alias) !== null) {
      return out.error('Alias conflicts with an existing index name');
    }
    if (catalog.aliases.has(alias) && !mayReplace) return out.error('Alias already exists');
    if (!mayAccess(keys, ACCESS.BOTH, index) || isForbidden(keys, args)) {
      return out.error(NOT_ALL_KEYS);
    }
    const aliases = new Map(catalog.aliases).set(alias, index.name);
    if (aliases.size > ALIASES_MAX) {
      return out.error(`ERR There are at most ${ALIASES_MAX} aliases. Delete one first.`);
    }
    change(keys, out, { aliases });
  };

export const deleteAlias: Run = (args, keys, out) => {
  const aliases = new Map(searchSpaceOf(keys).catalog.aliases);
  if (definitionAt(keys, args) === null || !aliases.delete(args.text(1))) {
    // An importer cannot learn the aliases that its Redis had before the snapshot.
    return keys.isFollowing ? out.raw('+OK\r\n') : out.error('Alias does not exist');
  }
  if (isForbidden(keys, args)) return out.error(NOT_ALL_KEYS);
  change(keys, out, { aliases });
};
