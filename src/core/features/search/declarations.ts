/**
 * Search indexes and their aliases as the tools carry them (ADR 0073). A cluster derives an index
 * from its keys, so a tool needs only the commands that declare it.
 */
import { latin1Bytes } from '../../commands/arguments.ts';
import {
  type Ask,
  type KeyRing,
  type Question,
  type Reply,
  type Talk,
  textIn,
  type Voice,
  type Wait,
} from '../talk.ts';
import { readDefinition } from './definitions/schema.ts';

/**
 * The words of an FT.CREATE, an FT.ALIASADD or an FT.SYNUPDATE, with one character for each byte. In a
 * list of declarations, an alias or a group of synonyms follows its index.
 */
export type Declaration = readonly string[];

export const isAlias = ([command]: Declaration): boolean => command === 'FT.ALIASADD';

export const isIndex = ([command]: Declaration): boolean => command === 'FT.CREATE';
export const isSynonyms = ([command]: Declaration): boolean => command === 'FT.SYNUPDATE';

/** Returns the name of the index that it declares or belongs to. */
export const indexOf = (it: Declaration): string => it[isAlias(it) ? 2 : 1]!;

/** No two declarations of one cluster have the same identity. */
export const identityOf = (it: Declaration): string =>
  isSynonyms(it) ? `${it[1]} (synonyms ${it[2]})` : it[1]!;

/** Whether `it` adds no term to `held`, which is the same group of synonyms. */
export function addsNoTerm(it: Declaration, held: Declaration = []): boolean {
  const terms = new Set(held.slice(3));
  return it.slice(3).every((term) => terms.has(term));
}

export const bytesOfWords = (words: readonly string[]): Uint8Array[] => words.map(latin1Bytes);

export const kindOf = (declaration: Declaration): string =>
  isIndex(declaration)
    ? 'search index'
    : `${isAlias(declaration) ? 'alias' : 'synonyms'} of a search index`;

/** Returns a phrase such as `the search index books`. */
export function declarationText(it: Declaration, printable: Voice['printable']): string {
  const text = `the ${isAlias(it) ? 'alias' : 'search index'} ${printable(latin1Bytes(it[1]!))}`;
  return isSynonyms(it)
    ? `the group of synonyms ${printable(latin1Bytes(it[2]!))} of ${text}`
    : text;
}

/** The message with which a tool that follows a source stops, because its copy would not be complete. */
export const cannotHoldText = (it: Declaration, reason: string, printable: Voice['printable']) =>
  `the cluster cannot hold ${declarationText(it, printable)} of the source: ${reason}. To go on without it, remove it from the source.`;

/** The prefixes of a valid declaration. Only an index has any. */
export function prefixesOf(declaration: Declaration): readonly string[] {
  const definition = !isIndex(declaration) ? '' : readDefinition(0, declaration.slice(1));
  return typeof definition === 'string' ? [] : definition.prefixes;
}

/** Returns the group of an index or an alias, or null if no group can have one with this name. */
export const groupOfIndex = (ring: KeyRing, name: string): number | null =>
  ring.groupOfPrefix(latin1Bytes(name)) ?? ring.homeGroup;

/** Whether a cluster with this ring has the index and its keys, or the alias and its index, in one group. */
export function fitsRing(ring: KeyRing, declaration: Declaration): boolean {
  if (!ring.isSplit) return true;
  const group = groupOfIndex(ring, declaration[1]!);
  if (group === null) return false;
  if (isAlias(declaration)) return groupOfIndex(ring, declaration[2]!) === group;
  // In the home group, the empty prefix stands for all keys that are not spread.
  const groupOf = (prefix: string) =>
    prefix === '' ? ring.homeGroup : ring.groupOfPrefix(latin1Bytes(prefix));
  return prefixesOf(declaration).every((it) => groupOf(it) === group);
}

export const SPANS_GROUPS =
  "an index cannot span several groups. Use a cluster with one group, or one whose --spread-prefixes leave the index's keys in the home group";

export const isSame = (left: Declaration, right: Declaration): boolean =>
  left.length === right.length && left.every((word, at) => word === right[at]);

/**
 * An open cluster refuses SKIPINITIALSCAN once the keys are there, and the option changes no result (ADR 0120).
 * The same word may also be a prefix or an attribute, so only the parser can tell which one to remove.
 */
export function withoutSkipping(it: Declaration): Declaration {
  const skipsIn = (words: Declaration): number => {
    const read = readDefinition(0, words.slice(1));
    return typeof read === 'string' ? Number.NaN : read.options.filter(isSkipping).length;
  };
  for (let at = isIndex(it) ? it.length - 1 : 0; at > 1; at--) {
    if (isSkipping(it[at]!) && skipsIn(it.toSpliced(at, 1)) < skipsIn(it)) it = it.toSpliced(at, 1);
  }
  return it;
}

const isSkipping = (word: string): boolean => word.toUpperCase() === 'SKIPINITIALSCAN';

/** Returns the commands that turn one list of declarations into another. They delete no key. */
export function commandsBetween(
  before: readonly Declaration[],
  after: readonly Declaration[],
): Declaration[] {
  const lacking = (all: readonly Declaration[], others: readonly Declaration[]) => {
    const texts = new Set(others.map((it) => JSON.stringify(it)));
    return all.filter((it) => !texts.has(JSON.stringify(it)));
  };
  const gone = lacking(before, after);
  const groups = new Map(after.filter(isSynonyms).map((it) => [identityOf(it), it]));
  // Only dropping an index removes a synonym. That deletes its aliases and its other synonyms too.
  const needsDrop = (it: Declaration): boolean =>
    isSynonyms(it) ? !addsNoTerm(it, groups.get(identityOf(it))) : isIndex(it);
  const dropped = [...new Set(gone.filter(needsDrop).map(indexOf))];
  const kept = before.filter((it) => !dropped.includes(indexOf(it)));
  return [
    ...gone.filter(isAlias).map(([, name]) => ['FT.ALIASDEL', name!]),
    ...dropped.map((name) => ['FT.DROPINDEX', name]),
    ...lacking(after, kept),
  ];
}

/** Whether a command of `commandsBetween` removes an index or an alias. */
export const isRemoval = (words: readonly string[]): boolean => words.length === 2;

export const declarationsIn = ({ items }: Reply): Declaration[] =>
  items.map((words) => words.items.map(textIn));

/** Returns those of all groups, or null if the user may not list them. */
export function* listDeclarations(ask: Ask): Talk<Declaration[] | null> {
  const reply = yield* ask(['FT._DEFINITIONS']);
  if (reply.kind !== '-') return declarationsIn(reply);
  return reply.code === 'UNKNOWN_COMMAND' ? [] : null;
}

const fieldIn = ({ items }: Reply, name: string): Reply | undefined =>
  items.find((_, at) => at % 2 === 1 && textIn(items[at - 1]!) === name);

/**
 * Waits until these indexes are built, and returns those that wait for quota instead. Without `wait`,
 * it only looks. A copy declares
 * its indexes after the keys, because a build has no limit on its work, and yields to the keys.
 */
export function* awaitBuilds(
  names: readonly string[],
  ask: (words: Question) => Talk<Reply>,
  wait: Wait | null,
): Talk<string[]> {
  const stalled: string[] = [];
  for (let at = 0; at < names.length;) {
    const info = yield* ask(bytesOfWords(['FT.INFO', names[at]!]));
    const share = info.kind === '-' ? 1 : Number(textIn(fieldIn(info, 'percent_indexed')!));
    if (share >= 1) at++;
    else if (
      textIn(fieldIn(fieldIn(info, 'Index Errors')!, 'background indexing status')!) !== 'OK'
    )
      stalled.push(names[at++]!);
    else if (wait === null) at++;
    else
      yield* wait(
        `building search index ${at + 1} of ${names.length}: ${Math.floor(100 * share)} %`,
      );
  }
  return stalled;
}

export const stalledText = (name: string, printable: Voice['printable']): string =>
  `${declarationText(['FT.CREATE', name], printable)} is built only in part, because the quota is full. Raise it with \`kv config set quota\``;
