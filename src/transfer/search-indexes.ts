/**
 * Carries the definitions of search indexes and their aliases (ADR 0073). A cluster derives an index
 * from its keys, so a tool needs only the commands that declare it.
 */

import type { GroupId } from '../base/units.ts';
import { codeOf } from '../client/refusals.ts';
import { latin1Bytes } from '../core/commands/arguments.ts';
import { readDefinition } from '../core/features/search/definitions/schema.ts';
import { type RespReply, textOf, type Word } from '../core/protocol/resp/client.ts';
import type { Ring } from '../core/router/ring.ts';
import { countText, type Progress } from '../terminal/progress.ts';
import { escapeControls, printable } from '../terminal/quoting.ts';

/**
 * The words of an FT.CREATE or an FT.ALIASADD, with one character for each byte. In a list of
 * declarations, each alias follows its index.
 */
export type Declaration = readonly string[];

/** Sends one command. An error is returned as its reply. */
export type Send = (words: readonly Word[]) => Promise<RespReply>;

export const sendingTo =
  (server: { send(commands: (readonly Word[])[]): Promise<RespReply[]> }): Send =>
  async (words) =>
    (await server.send([words]))[0]!;

export const isAlias = ([command]: Declaration): boolean => command === 'FT.ALIASADD';

export const bytesOfWords = (words: readonly string[]): Uint8Array[] => words.map(latin1Bytes);

export const kindOf = (declaration: Declaration): string =>
  isAlias(declaration) ? 'alias of a search index' : 'search index';

export const shownName = (declaration: Declaration): string =>
  printable(latin1Bytes(declaration[1]!));

/** Such as `the search index books`. */
export const declarationText = (declaration: Declaration): string =>
  `the ${isAlias(declaration) ? 'alias' : 'search index'} ${shownName(declaration)}`;

/** Returns why no cluster accepts the declaration, or null. */
export function whyInvalid(declaration: Declaration): string | null {
  if (isAlias(declaration)) return declaration.length === 3 ? null : 'an alias takes two names';
  if (declaration[0] !== 'FT.CREATE') return 'it is neither FT.CREATE nor FT.ALIASADD';
  const definition = readDefinition(0, declaration.slice(1));
  return typeof definition === 'string' ? escapeControls(definition.replace(/^ERR /, '')) : null;
}

/** The prefixes of a valid declaration. An alias has none. */
export function prefixesOf(declaration: Declaration): readonly string[] {
  const definition = isAlias(declaration) ? '' : readDefinition(0, declaration.slice(1));
  return typeof definition === 'string' ? [] : definition.prefixes;
}

/** The group of an index or an alias. Null: no group can have one with this name. */
export const groupOfIndex = (ring: Ring, name: string): GroupId | null =>
  ring.groupOfPrefix(latin1Bytes(name)) ?? ring.homeGroup;

/** Whether a cluster with this ring has the index and its keys, or the alias and its index, in one group. */
export function fitsRing(ring: Ring, declaration: Declaration): boolean {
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

export const ONLY_DATABASE_0 = 'indexes cover only database 0';

/** Names what a tool leaves out because of the user's own choice. */
export function noteUndeclared(
  all: readonly Declaration[],
  reason: string,
  progress: Progress,
): void {
  for (const it of all) progress.say(`note: ${declarationText(it)} is left out, because ${reason}`);
}

const isSame = (left: Declaration, right: Declaration): boolean =>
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

export const declarationsIn = ({ items }: RespReply): Declaration[] =>
  items.map((words) => words.items.map((word) => textOf(word)!));

/** Returns those of all groups, or null if the user may not list them. A cluster below level 7 has none. */
export async function declarationsAt(send: Send): Promise<Declaration[] | null> {
  const reply = await send(['FT._DEFINITIONS']);
  if (reply.kind !== '-') return declarationsIn(reply);
  return codeOf(reply) === 'UNKNOWN_COMMAND' ? [] : null;
}

/** Equal for two spellings of one declaration. FT.INFO omits the tuning of HNSW, which changes no result. */
function meaningOf(declaration: Declaration): string {
  if (isAlias(declaration)) return JSON.stringify(declaration);
  return JSON.stringify(readDefinition(0, declaration.slice(1)), (name, value) => {
    if (['words', 'efRuntime', 'epsilon'].includes(name)) return undefined;
    return value instanceof Set ? [...value].sort() : value;
  });
}

/**
 * Declares indexes and aliases in database 0 of a cluster that takes other writes too. It replaces none,
 * so it can be repeated. It lists each that the cluster lacks afterwards, and returns their number.
 */
export async function declareAll(
  send: Send,
  declarations: readonly Declaration[],
  progress: Progress,
): Promise<number> {
  const failed: Declaration[] = [];
  for (const declaration of declarations) {
    const lacksIndex = isAlias(declaration) && failed.some(([, name]) => name === declaration[2]);
    const reason = lacksIndex
      ? 'its index is left out'
      : (whyInvalid(declaration) ?? (await declare(send, declaration)));
    if (reason === null) continue;
    failed.push(declaration);
    progress.print([shownName(declaration), kindOf(declaration), reason].join('\t'));
  }
  const count = declarations.filter((it) => !isAlias(it) && !failed.includes(it)).length;
  if (count > 0) progress.say(`declared ${countText(count, 'search index', 'search indexes')}`);
  return failed.length;
}

/** Returns why the cluster lacks the declaration afterwards, or null. */
async function declare(send: Send, declaration: Declaration): Promise<string | null> {
  const reply = await send(bytesOfWords(declaration));
  if (reply.kind !== '-') return null;
  const held = (await declarationsAt(send))?.find(([, name]) => name === declaration[1]);
  if (held === undefined) return escapeControls(textOf(reply)!);
  if (meaningOf(held) === meaningOf(declaration)) return null;
  return 'the cluster has another one of this name';
}
