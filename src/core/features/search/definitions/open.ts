/** How a command finds an index and begins to read it. */

import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import type { Arguments } from '../../../commands/arguments.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import type { IndexReader } from '../index/index-reader.ts';
import { searchSpaceOf } from '../index/search-indexes.ts';
import { indexNamed } from './catalog.ts';
import type { Definition } from './definition.ts';

/** Finds an index by its name or an alias. Only database 0 has indexes. */
export function findDefinition(keys: KeySpace, name: string): Definition | null {
  if (keys.database !== 0) return null;
  const { catalog } = searchSpaceOf(keys);
  keys.spend(WORK.STEP * catalog.indexes.length);
  return indexNamed(catalog, catalog.aliases.get(name) ?? name);
}

/** Adds a hint to the error for a missing index, if the cause may be the selected database. */
export const noSuchIndex = (keys: KeySpace, text: string): string =>
  keys.database === 0 ? text : `${text} (only database 0 has indexes)`;

/** A string is the text of an error reply. It checks no rights. Only a search passes its words. */
export function* openIndex(
  keys: KeySpace,
  definition: Definition,
  query: Arguments | null = null,
): Job<IndexReader | string> {
  const opened = yield* searchSpaceOf(keys).open(definition, query);
  if (typeof opened !== 'number') return opened;
  return (
    `ERR Index '${definition.name}' is still being built (${Math.floor(100 * opened)} %). ` +
    'Try again when FT.INFO shows that indexing is 0.'
  );
}
