/** Reads and declares search indexes in a running server, for the tools that import keys. */

import { latin1Bytes } from '../core/commands/arguments.ts';
import { SEARCH_DECLARATIONS } from '../core/features/search/holding.ts';
import {
  awaitBuilds,
  bytesOfWords,
  type Declaration,
  identityOf,
  indexOf,
  isAlias,
  isIndex,
  isSynonyms,
  kindOf,
  listDeclarations,
  readDefinition,
  stalledText,
  withoutSkipping,
} from '../core/features/search/public.ts';
import { type RespReply, textOf, type Word } from '../core/protocol/resp/client.ts';
import { countText } from '../terminal/progress.ts';
import { escapeControls, printable } from '../terminal/quoting.ts';
import type { Account } from './account.ts';
import { listGap } from './listed-gaps.ts';
import { askingBy, converse, waitingOn } from './talk.ts';

/** Sends one command. An error is returned as its reply. */
export type Send = (words: readonly Word[]) => Promise<RespReply>;

export const sendingTo =
  (server: { send(commands: (readonly Word[])[]): Promise<RespReply[]> }): Send =>
  async (words) =>
    (await server.send([words]))[0]!;

/** Returns why no cluster accepts the declaration, or null. */
export function whyInvalid(declaration: Declaration): string | null {
  if (isAlias(declaration)) return declaration.length === 3 ? null : 'an alias takes two names';
  if (isSynonyms(declaration)) return declaration.length > 3 ? null : 'the group has no synonym';
  if (!isIndex(declaration)) return 'it is not FT.CREATE, FT.ALIASADD or FT.SYNUPDATE';
  const definition = readDefinition(0, declaration.slice(1));
  return typeof definition === 'string' ? escapeControls(definition.replace(/^ERR /, '')) : null;
}

/** Returns those of all groups, or null if the user may not list them. */
export const declarationsAt = (send: Send): Promise<Declaration[] | null> =>
  converse(listDeclarations(askingBy(send)));

/** Equal for two spellings of one declaration. Redis hides the tuning of HNSW and the phonetic matcher, which change no result. */
function meaningOf(declaration: Declaration): string {
  if (isAlias(declaration)) return JSON.stringify(declaration);
  return JSON.stringify(readDefinition(0, withoutSkipping(declaration).slice(1)), (name, value) => {
    if (['words', 'efRuntime', 'epsilon'].includes(name)) return undefined;
    if (name === 'phonetic') return value !== null;
    return value instanceof Set ? [...value].sort() : value;
  });
}

/**
 * Declares indexes, aliases and synonyms in a cluster that takes other writes too. It replaces none, so it can be
 * repeated. Each that the cluster lacks afterwards is a gap. `database` is the one that has got their
 * keys. Without `send`, it only checks them.
 */
export async function declareAll(
  send: Send | null,
  declarations: readonly Declaration[],
  account: Account,
  database = 0,
): Promise<void> {
  const failed: Declaration[] = [];
  for (const declaration of declarations) {
    const lacksIndex = failed.some((it) => isIndex(it) && it[1] === indexOf(declaration));
    const obstacle = database === 0 ? whyInvalid(declaration) : 'indexes cover only database 0';
    const reason = lacksIndex
      ? 'its index is left out'
      : (obstacle ?? (send && (await declare(send, declaration))));
    if (reason === null) continue;
    failed.push(declaration);
    const name = printable(latin1Bytes(identityOf(declaration)));
    listGap(account, SEARCH_DECLARATIONS, name, kindOf(declaration), reason);
  }
  const names = declarations.flatMap((it) => (!isIndex(it) || failed.includes(it) ? [] : it[1]!));
  if (send === null || names.length === 0) return;
  account.progress.say(`declared ${countText(names.length, 'search index', 'search indexes')}`);
  reportStalled(
    await converse(awaitBuilds(names, askingBy(send), waitingOn(account.progress))),
    account,
  );
}

/** An index whose build waits for quota cannot be searched, so it is a gap. */
export function reportStalled(names: readonly string[], account: Account): void {
  for (const name of names)
    account.miss({ part: SEARCH_DECLARATIONS, text: stalledText(name, printable) });
}

/** Returns why the cluster lacks the declaration afterwards, or null. */
async function declare(send: Send, declaration: Declaration): Promise<string | null> {
  const reply = await send(bytesOfWords(withoutSkipping(declaration)));
  if (reply.kind !== '-') return null;
  if (isSynonyms(declaration)) return escapeControls(textOf(reply)!);
  const held = (await declarationsAt(send))?.find(([, name]) => name === declaration[1]);
  if (held === undefined) return escapeControls(textOf(reply)!);
  if (meaningOf(held) === meaningOf(declaration)) return null;
  return 'the cluster has another one of this name';
}
