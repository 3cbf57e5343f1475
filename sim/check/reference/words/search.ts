/**
 * The commands that define search indexes, and FT.TAGVALS, which reads one. No workload reaches their
 * limits or lacks rights.
 */
import { SINCE } from '../../../../src/core/capabilities.ts';
import {
  type SearchCatalog,
  writeSearchCatalog,
} from '../../../../src/core/features/search/definitions/catalog.ts';
import { placementFault } from '../../../../src/core/features/search/definitions/changes.ts';
import {
  type Definition,
  type Format,
  formatAt,
} from '../../../../src/core/features/search/definitions/definition.ts';
import { readDefinition } from '../../../../src/core/features/search/definitions/schema.ts';
import { tagsStart, unescaped } from '../../../../src/core/features/search/index/cells.ts';
import type { Analysis } from '../../../../src/core/features/search/index/collector.ts';
import { ringOf } from '../../../../src/core/router/ring.ts';
import { textIn } from '../commands.ts';
import type { Draft } from '../draft.ts';
import { CATALOG, NEVER, SEARCH_RECORD } from '../key-space.ts';
import { catalogIn, isCovered, outcomeOf } from '../search.ts';
import { follows } from './follow.ts';
import { ErrorReply, OK, type Reply, type Rows, type Run } from './row.ts';

export function refuse(text: string): never {
  throw new ErrorReply(text);
}

const catalogOf = (draft: Draft): SearchCatalog => catalogIn(draft.text(SEARCH_RECORD, CATALOG));

function change(draft: Draft, changed: Partial<SearchCatalog>): Reply {
  const record = writeSearchCatalog({ ...catalogOf(draft), ...changed });
  if (record.length === 0) draft.remove(SEARCH_RECORD, CATALOG);
  else draft.put(SEARCH_RECORD, textIn(record, 0, record.length), NEVER, CATALOG);
  return OK;
}

export function findIndex(draft: Draft, name: string): Definition | undefined {
  const { indexes, aliases } = catalogOf(draft);
  return indexes.find((index) => index.name === (aliases.get(name) ?? name));
}

const isFull = ({ settings }: Draft): boolean => settings.featureLevel >= SINCE.fullerSearch;

function indexAt(draft: Draft, name: string): Definition {
  const text = `${name}: no such index`;
  const error = isFull(draft) ? `Unknown index name ${text}, index not found` : text;
  return findIndex(draft, name) ?? refuse(error);
}

/** The documents of an index as a search sees them, in the order of their keys. */
function documentsOf(draft: Draft, index: Definition): Map<string, Analysis> {
  const documents = new Map<string, Analysis>();
  for (const key of draft.keysWith('', 0)) {
    const { value } = draft.find(key, 0)!;
    const outcome = isCovered(index, key, value)
      ? outcomeOf(index, value, draft.time, draft.level)
      : null;
    if (outcome !== null && typeof outcome !== 'string') documents.set(key, outcome);
  }
  return documents;
}

/** It gets the lowest id that no index has, or has had when the request began. */
function define(draft: Draft, words: readonly string[], format: Format): Definition {
  const catalogs = [catalogOf(draft), catalogIn(draft.textBefore(SEARCH_RECORD, CATALOG))];
  const ids = catalogs.flatMap(({ indexes }) => indexes.map(({ id }) => id));
  const id = [...ids.keys(), ids.length].find((free) => !ids.includes(free))!;
  const definition = readDefinition(id, words, format);
  return typeof definition === 'string' ? refuse(definition) : definition;
}

/** It shares the rule with the real store. sim/scenarios/forwarding/search-groups.test.ts tests the rule. */
function checkPlacement(draft: Draft, index: Definition): void {
  const { settings, group } = draft;
  const ring = ringOf(settings);
  const holdsPrefix = (bytes: Uint8Array): boolean =>
    !ring.isSplit || ring.groupOfPrefix(bytes) === group;
  const fault = placementFault(
    {
      holdsPrefix,
      isHome: !ring.isSplit || ring.homeGroup === group,
      spreadPrefixes: ring.spreadPrefixes,
    },
    index,
  );
  if (fault !== null) refuse(fault);
}

const create: Run = (draft, name, ...rest) => {
  if (findIndex(draft, name) !== undefined) refuse('Index already exists');
  const index = define(draft, [name, ...rest], formatAt(draft.settings.featureLevel));
  checkPlacement(draft, index);
  return change(draft, { indexes: [...catalogOf(draft).indexes, index] });
};

const alter: Run = (draft, name, _schema, _add, ...added) => {
  const old = indexAt(draft, name);
  const defined = define(draft, [...old.words, ...added], old.format);
  const keepsId = draft.settings.featureLevel >= SINCE.packedIndexes;
  const altered = keepsId ? { ...defined, id: old.id } : defined;
  const indexes = catalogOf(draft).indexes.map((it) => (it.id === old.id ? altered : it));
  return change(draft, { indexes });
};

const dropIndex: Run = (draft, name, ...options) => {
  if (isFull(draft) && findIndex(draft, name) === undefined) refuse('Unknown index name');
  const index = indexAt(draft, name);
  if (options.length > 0 && isFull(draft))
    draft.actions.push([
      'delete',
      0,
      ['FT.DROPINDEX', index.name, 'DD', 'PREFIX', ...index.prefixes],
    ]);
  if (options.length > 0) for (const key of documentsOf(draft, index).keys()) draft.remove(key);
  const { indexes, aliases } = catalogOf(draft);
  return change(draft, {
    indexes: indexes.filter(({ id }) => id !== index.id),
    aliases: new Map([...aliases].filter(([, target]) => target !== index.name)),
  });
};

function setAlias(draft: Draft, [alias = '', name = '']: string[], mayReplace: boolean): Reply {
  if (findIndex(draft, name) === undefined) {
    const hint = draft.isSplit ? '. An alias needs the same hash tag as its index.' : '';
    refuse(`Unknown index name (or name is an alias itself)${hint}`);
  }
  const { aliases } = catalogOf(draft);
  if (aliases.has(alias) && !mayReplace) refuse('Alias already exists');
  return change(draft, { aliases: new Map(aliases).set(alias, name) });
}

/** While the keys follow a source, a missing alias is no error: the importer may never have seen it. */
const deleteAlias: Run = (draft, alias) => {
  const aliases = new Map(catalogOf(draft).aliases);
  if (aliases.delete(alias)) return change(draft, { aliases });
  return follows(draft) ? OK : refuse('Alias does not exist');
};

const tagValues: Run = (draft, name, attributeName) => {
  const index = indexAt(draft, name);
  const attribute = index.attributes.find((it) => it.name === attributeName);
  const start = tagsStart(attribute ?? refuse('No such field'));
  const terms = [...documentsOf(draft, index).values()].flatMap((it) => [...it.terms.keys()]);
  const tags = terms.filter((term) => term.startsWith(start)).map((term) => term.slice(2, -1));
  return { members: [...new Set(tags)].map(unescaped).sort() };
};

export const SEARCH_ROWS: Rows = {
  'FT.CREATE': [-3, 'write', create, SINCE.search],
  'FT.ALTER': [-6, 'write', alter, SINCE.search],
  'FT.DROPINDEX': [-2, 'free', dropIndex, SINCE.search],
  'FT.ALIASADD': [3, 'write', (draft, ...words) => setAlias(draft, words, false), SINCE.search],
  'FT.ALIASUPDATE': [3, 'write', (draft, ...words) => setAlias(draft, words, true), SINCE.search],
  'FT.ALIASDEL': [2, 'free', deleteAlias, SINCE.search],
  'FT.TAGVALS': [3, 'read', tagValues, SINCE.search],
};
