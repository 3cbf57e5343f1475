/** What restores do about search indexes. A whole restore declares them, and one of some keys does not. */

import { ApexError } from '../../../clients/js/apex_kv.mjs';
import { latin1 } from '../../core/commands/arguments.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { commandsOfCatalog } from '../../core/features/search/definitions/catalog.ts';
import { coversKey, type Definition } from '../../core/features/search/definitions/definition.ts';
import { searchOf } from '../../core/features/search/index/search-indexes.ts';
import type { Ring } from '../../core/router/ring.ts';
import { printable, shellWord } from '../../terminal/quoting.ts';
import {
  bytesOfWords,
  type Declaration,
  declarationText,
  fitsRing,
  groupOfIndex,
  isAlias,
} from '../../transfer/search-indexes.ts';
import type { Item } from '../contents.ts';
import { BackupError } from '../failure.ts';
import type { Job } from './target.ts';

/** The group's declarations that a cluster with this ring can hold. An alias needs its index. */
export function fittingDeclarations(store: StoreState, ring: Ring): Declaration[] {
  const search = searchOf(store);
  const fitting = commandsOfCatalog(search.catalog).filter((it) => fitsRing(ring, it));
  return fitting.filter((it) => !isAlias(it) || fitting.some(([, name]) => name === it[2]));
}

/** The group's other declarations. */
export function spanningDeclarations(state: StoreState, ring: Ring): Declaration[] {
  const fitting = new Set(fittingDeclarations(state, ring).map(([, name]) => name));
  return commandsOfCatalog(searchOf(state).catalog).filter(([, name]) => !fitting.has(name));
}

/** True only if every index that fits the ring `source` also fits `target`. */
export const keepsTogether = (target: Ring, source: Ring): boolean =>
  !target.isSplit ||
  (target.groups === source.groups &&
    target.tagPatterns === source.tagPatterns &&
    target.spreadPrefixes === source.spreadPrefixes);

/**
 * Adds what the group's indexes count towards the quota to `bytes`, which is by group of the target.
 * The store knows only their sum, so each index is taken to have an equal share.
 */
export function addSearchBytes(bytes: number[], state: StoreState, ring: Ring): void {
  const share = Math.ceil(searchOf(state).bytes / searchOf(state).catalog.indexes.length);
  for (const declaration of fittingDeclarations(state, ring)) {
    if (!isAlias(declaration)) bytes[groupOfIndex(ring, declaration[1]!)!]! += share;
  }
}

function coversSome(index: Definition, items: Iterable<Item>): boolean {
  for (const { database, key } of items)
    if (database === 0 && coversKey(index, latin1(key))) return true;
  return false;
}

const shellText = (declaration: Declaration): string =>
  bytesOfWords(declaration)
    .map((word) => shellWord(printable(word)))
    .join(' ');

/** Names each index that covered some of these keys in the backup, and that the cluster now lacks. */
export async function noteMissingIndexes(
  { target, progress }: Job,
  store: StoreState,
  items: () => Iterable<Item>,
): Promise<void> {
  const search = searchOf(store);
  for (const index of search.catalog.indexes) {
    const replies = await target.ask(0, [bytesOfWords(['FT.INFO', index.name])]).catch((error) => {
      if (error instanceof BackupError) return null;
      throw error;
    });
    if (replies !== null && !(replies[0] instanceof ApexError)) continue;
    if (!coversSome(index, items())) continue;
    const declaration = ['FT.CREATE', ...index.words];
    progress.say(
      `note: the cluster lacks ${declarationText(declaration)}, which covered these keys. It was: ${shellText(declaration)}`,
    );
    for (const [alias, name] of search.catalog.aliases) {
      if (name === index.name)
        progress.say(`note: that index had an alias: ${shellText(['FT.ALIASADD', alias, name])}`);
    }
  }
}
