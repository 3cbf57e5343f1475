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
 * The words of an FT.CREATE or an FT.ALIASADD, with one character for each byte. In a list of
 * declarations, each alias follows its index.
 */
export type Declaration = readonly string[];

export const isAlias = ([command]: Declaration): boolean => command === 'FT.ALIASADD';

export const bytesOfWords = (words: readonly string[]): Uint8Array[] => words.map(latin1Bytes);

export const kindOf = (declaration: Declaration): string =>
  isAlias(declaration) ? 'alias of a search index' : 'search index';

/** Returns a phrase such as `the search index books`. */
export const declarationText = (declaration: Declaration, printable: Voice['printable']): string =>
  `the ${isAlias(declaration) ? 'alias' : 'search index'} ${printable(latin1Bytes(declaration[1]!))}`;

/** The message with which a tool that follows a source stops, because its copy would not be complete. */
export const cannotHoldText = (it: Declaration, reason: string, printable: Voice['printable']) =>
  `the cluster cannot hold ${declarationText(it, printable)} of the source: ${reason}. To go on without it, remove it from the source.`;

/** The prefixes of a valid declaration. An alias has none. */
export function prefixesOf(declaration: Declaration): readonly string[] {
  const definition = isAlias(declaration) ? '' : readDefinition(0, declaration.slice(1));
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

/** Returns the commands that turn one list of declarations into another. They delete no key. */
export function commandsBetween(
  before: readonly Declaration[],
  after: readonly Declaration[],
): Declaration[] {
  const lacking = (all: readonly Declaration[], others: readonly Declaration[]) =>
    all.filter((it) => !others.some((other) => isSame(it, other)));
  const gone = lacking(before, after);
  const dropped = gone.filter((it) => !isAlias(it)).map(([, name]) => name!);
  // Dropping an index deletes its aliases too.
  const kept = before.filter((it) => !(isAlias(it) && dropped.includes(it[2]!)));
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

/** Returns those of all groups, or null if the user may not list them. A cluster below level 7 has none. */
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
  for (let at = 0; at < names.length; ) {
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
