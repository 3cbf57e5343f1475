/** How the tools carry search indexes with their aliases and synonyms: as the commands of declarations.ts. */

import { EXIT } from '../../../base/exit.ts';
import { SINCE } from '../../capabilities.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { readCatalog } from '../../engine/catalog.ts';
import type { StoreState } from '../../engine/state.ts';
import { prefixesIn } from '../../spread-prefixes.ts';
import { CATALOG_GROUP } from '../../types.ts';
import type { Gap } from '../gap.ts';
import type { Holding, Mirrored, Restorer, RestoreTarget, Standby, Write } from '../holding.ts';
import { recordIn, type SpooledGroup } from '../holding.ts';
import { isSameRing, type KeyRing, type Question, type Talk, type Voice } from '../talk.ts';
import {
  awaitBuilds,
  bytesOfWords,
  cannotHoldText,
  commandsBetween,
  type Declaration,
  declarationText,
  fitsRing,
  groupOfIndex,
  identityOf,
  indexOf,
  isIndex,
  isRemoval,
  kindOf,
  listDeclarations,
  prefixesOf,
  SPANS_GROUPS,
  stalledText,
} from './declarations.ts';
import {
  commandsOfCatalog,
  readSearchCatalog,
  SEARCH_RECORD,
  type SearchCatalog,
} from './definitions/catalog.ts';
import { searchOf } from './index/search-indexes.ts';
import { declareAgain } from './undo.ts';

const catalogOf = (state: StoreState): SearchCatalog => searchOf(state).catalog;
const declarationsOf = (state: StoreState): Declaration[] => commandsOfCatalog(catalogOf(state));

/** Returns the names of the group's indexes whose builds have ended. */
export const builtIndexesOf = (state: StoreState): string[] =>
  catalogOf(state).indexes.flatMap((it) => (searchOf(state).unbuilt.has(it) ? [] : it.name));

/** Returns the group's declarations that a cluster with this ring can hold. Aliases and synonyms need their index. */
function fittingIn(state: StoreState, ring: KeyRing): Declaration[] {
  const fitting = declarationsOf(state).filter((it) => fitsRing(ring, it));
  const names = new Set(fitting.filter(isIndex).map(indexOf));
  return fitting.filter((it) => names.has(indexOf(it)));
}

function spanningIn(state: StoreState, ring: KeyRing): Declaration[] {
  const fitting = new Set(fittingIn(state, ring).map(([, name]) => name));
  return declarationsOf(state).filter(([, name]) => !fitting.has(name));
}

/** The store knows only the sum of what its indexes count, so each is taken to have an equal share. */
function reserve(bytes: number[], state: StoreState, ring: KeyRing): void {
  const share = Math.ceil(searchOf(state).bytes / catalogOf(state).indexes.length);
  for (const declaration of fittingIn(state, ring)) {
    if (isIndex(declaration)) bytes[groupOfIndex(ring, declaration[1]!)!]! += share;
  }
}

/** An index without a prefix covers only the home group, so it loses the keys that a copy newly spreads. */
function shrunkIn(
  state: StoreState,
  ring: KeyRing,
  { printable }: Pick<Voice, 'printable'>,
): Gap[] {
  const { groupCount, named } = state.settings!;
  const before = groupCount > 1 ? prefixesIn(named.spreadPrefixes) : [];
  const lost = prefixesIn(ring.spreadPrefixes).filter(
    (it) => !before.some((old) => it.startsWith(old)),
  );
  if (!ring.isSplit || lost.length === 0) return [];
  const effect = `has no prefix, so it loses the keys that start with ${lost.join(' ')}, which the cluster spreads`;
  return fittingIn(state, ring)
    .filter((it) => prefixesOf(it).includes(''))
    .map((it) => ({
      part: SEARCH_DECLARATIONS,
      text: `${declarationText(it, printable)} ${effect}`,
    }));
}

/** Indexes come after all keys, and the cluster opens once they are built. */
function restorer(target: RestoreTarget): Restorer {
  const { ring, counts, printable } = target;
  const isAccepted = target.choices.skipsRefusedIndexes === true;
  const textOf = (declaration: Declaration) => declarationText(declaration, printable);
  const miss = (text: string): void => target.miss({ part: SEARCH_DECLARATIONS, text, isAccepted });
  const declarations: Declaration[] = [];
  const built: string[] = [];
  const refusalOf = (refused: readonly Declaration[], reason: string): string =>
    `the cluster cannot hold ${refused.map(textOf).join(', ')}: ${reason}`;
  function refuse(text: string): void {
    if (!isAccepted) target.fail('RESTORE_INDEX_REFUSED', text);
  }
  function leaveOut(declaration: Declaration, reason: string): void {
    counts.undeclared++;
    miss(`${textOf(declaration)} is left out: ${reason}`);
  }
  return {
    demandFit(state) {
      const spanning = spanningIn(state, ring);
      const refusals = [
        ...(spanning.length === 0 ? [] : [refusalOf(spanning, SPANS_GROUPS)]),
        ...shrunkIn(state, ring, target).map(({ text }) => text),
      ];
      if (refusals.length > 0) refuse(refusals.join('; '));
    },
    alwaysFits: (source) => isAccepted || !ring.isSplit || isSameRing(ring, source),
    take(state) {
      for (const { words } of catalogOf(state).dropping) {
        const index = textOf(['FT.CREATE', ...words]);
        target.say(`note: the keys of ${index} were being deleted; the rest is restored`);
      }
      const fitting = fittingIn(state, ring);
      for (const it of spanningIn(state, ring)) leaveOut(it, SPANS_GROUPS);
      for (const { text } of shrunkIn(state, ring, target)) miss(text!);
      built.push(...builtIndexesOf(state));
      counts.searchIndexes += fitting.filter((it) => isIndex(it)).length;
      declarations.push(...fitting);
      return null;
    },
    *finish() {
      const names: string[] = [];
      for (const it of declarations) {
        const refusal = yield* target.offer(groupOfIndex(ring, it[1]!)!, 0, bytesOfWords(it));
        if (refusal === null && isIndex(it)) names.push(it[1]!);
        if (refusal === null) continue;
        refuse(refusalOf([it], refusal));
        if (isIndex(it)) counts.searchIndexes--;
        leaveOut(it, refusal);
      }
      const ask = (words: Question) =>
        target.ask(groupOfIndex(ring, latin1(words[1] as Uint8Array))!, words);
      for (const name of yield* awaitBuilds(names, ask, target.wait)) {
        if (!built.includes(name))
          target.say(`note: as in the backup, ${stalledText(name, printable)}`);
        else miss(stalledText(name, printable));
      }
    },
  };
}

/** Returns the standby's group for a command of `commandsBetween`, or fails if no group can hold it. */
function groupFor(words: Declaration, standby: Pick<Standby, 'ring' | 'fail' | 'printable'>) {
  const { ring, printable } = standby;
  if (isRemoval(words) || fitsRing(ring, words)) return groupOfIndex(ring, words[1]!)!;
  return standby.fail(EXIT.ERROR, cannotHoldText(words, SPANS_GROUPS, printable));
}

/** Returns the standby's declarations that this group of the source is responsible for. */
function* heldBy(standby: Standby, { settings, config }: StoreState): Talk<Declaration[]> {
  if (settings!.featureLevel < SINCE.search) return [];
  const all = yield* listDeclarations(standby.reader.ask);
  if (all === null) {
    const cause = `${standby.name} refused to list its search indexes`;
    return standby.fail(EXIT.NOT_AUTHORISED, `${cause}. The user needs +ft._definitions.`);
  }
  const groupOf = (name: string) => groupOfIndex(standby.sourceRing, name) ?? CATALOG_GROUP;
  return all.filter(([, name]) => groupOf(name!) === config.group);
}

/**
 * Gives a standby the search indexes and aliases of one group of the source, and no others. A step
 * removes indexes before it writes keys, and declares them afterwards.
 */
function mirror(state: StoreState, standby: Standby): Mirrored {
  /** What the standby has once it has got all writes so far. */
  let held: readonly Declaration[] = [];
  /** The source's catalog that `held` was made from, or null. */
  let catalog: SearchCatalog | null = null;
  /** The declarations that follow the keys of this step. */
  let added: readonly Declaration[] = [];
  let gaps: Gap[] = [];
  const writeOf = (it: Declaration): Write => [groupFor(it, standby), 0, bytesOfWords(it)];
  return {
    *prepare({ kind }) {
      if (kind === 'round') return;
      catalog = null;
      // Without the log, only the standby can tell what it has.
      held = kind === 'catch-up' ? yield* heldBy(standby, state) : [];
    },
    writes() {
      added = [];
      if (catalog === catalogOf(state)) return [];
      const before = held;
      [catalog, held] = [catalogOf(state), declarationsOf(state)];
      const commands = commandsBetween(before, held);
      added = commands.filter((it) => !isRemoval(it));
      gaps = shrunkIn(state, standby.ring, standby);
      return commands.filter(isRemoval).map(writeOf);
    },
    noteFlush(database) {
      // A flush of database 0 drops all indexes, also those that the source has declared again.
      if (database === 0) added = held;
    },
    writesAfterKeys: () => added.map(writeOf),
    gaps: () => gaps,
  };
}

function declarationsIn(group: SpooledGroup): Declaration[] {
  const record = recordIn(group, SEARCH_RECORD);
  return record === null ? [] : commandsOfCatalog(readSearchCatalog(record));
}

export const SEARCH_DECLARATIONS: Holding = {
  name: 'search indexes',
  stage: 'before-keys',
  isData: true,
  fromRedis: ['copy', 'follow'],
  count: (state, before) => before + catalogOf(state).indexes.length,
  *isIn(database, ask) {
    return database === 0 && (yield* listDeclarations(ask))?.length !== 0;
  },
  restore: {
    reserve,
    whole: restorer,
    afterSomeKeys: (state, keys, target) =>
      declareAgain(
        { catalog: catalogOf(state), built: builtIndexesOf(state), keys },
        target,
        SEARCH_DECLARATIONS,
      ),
  },
  standby: {
    mirror,
    demandFit(state, standby) {
      const [first, ...others] = spanningIn(state, standby.ring);
      if (first === undefined) return;
      const names = others.map((it) => declarationText(it, standby.printable));
      const more = others.length === 0 ? '' : ` The same holds for ${names.join(', ')}.`;
      standby.fail(EXIT.ERROR, cannotHoldText(first, SPANS_GROUPS, standby.printable) + more);
    },
  },
  rdb: {
    missing: (group, database, { printable }) =>
      ((database ?? 0) === 0 ? declarationsIn(group) : []).map((it) => [
        printable(latin1Bytes(identityOf(it))),
        kindOf(it),
        'left out; an export as JSON lines has it',
      ]),
  },
  lines: {
    writeGroup: (group, file) => file.declare('search', declarationsIn(group).map(bytesOfWords)),
    *write({ ask }, file) {
      const all = yield* listDeclarations(ask);
      if (all !== null) file.declare('search', all.map(bytesOfWords));
      return all !== null;
    },
  },
  comparison: {
    form: 'listed',
    // Aliases and groups of synonyms are items too. A cluster that lacks the command has none.
    *list({ ask }) {
      const all = yield* listDeclarations(ask);
      return all && new Map(all.map((it) => [identityOf(it), JSON.stringify(it)]));
    },
  },
  lostWrites: {
    *written(state, shared) {
      if ((readCatalog(state, SEARCH_RECORD)?.revision ?? 0) <= shared.revision) return;
      for (const words of declarationsOf(state)) {
        yield ['search', { value: latin1Bytes(JSON.stringify(words)) }];
      }
    },
  },
};
