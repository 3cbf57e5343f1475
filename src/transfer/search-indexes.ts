/** Reads and declares search indexes in a running server, for the tools that import keys. */

import { latin1Bytes } from '../core/commands/arguments.ts';
import {
  bytesOfWords,
  type Declaration,
  isAlias,
  kindOf,
  listDeclarations,
  undeclaredText,
} from '../core/features/search/declarations.ts';
import { readDefinition } from '../core/features/search/definitions/schema.ts';
import { type RespReply, textOf, type Word } from '../core/protocol/resp/client.ts';
import { countText, type Progress } from '../terminal/progress.ts';
import { escapeControls, printable } from '../terminal/quoting.ts';
import { askingBy, converse } from './talk.ts';

/** Sends one command. An error is returned as its reply. */
export type Send = (words: readonly Word[]) => Promise<RespReply>;

export const sendingTo =
  (server: { send(commands: (readonly Word[])[]): Promise<RespReply[]> }): Send =>
  async (words) =>
    (await server.send([words]))[0]!;

/** Returns why no cluster accepts the declaration, or null. */
export function whyInvalid(declaration: Declaration): string | null {
  if (isAlias(declaration)) return declaration.length === 3 ? null : 'an alias takes two names';
  if (declaration[0] !== 'FT.CREATE') return 'it is neither FT.CREATE nor FT.ALIASADD';
  const definition = readDefinition(0, declaration.slice(1));
  return typeof definition === 'string' ? escapeControls(definition.replace(/^ERR /, '')) : null;
}

export const ONLY_DATABASE_0 = 'indexes cover only database 0';

/** Names what a tool leaves out because of the user's own choice. */
export function noteUndeclared(
  all: readonly Declaration[],
  reason: string,
  progress: Progress,
): void {
  for (const it of all) progress.say(undeclaredText(it, reason, printable));
}

/** Returns those of all groups, or null if the user may not list them. */
export const declarationsAt = (send: Send): Promise<Declaration[] | null> =>
  converse(listDeclarations(askingBy(send)));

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
    progress.print(
      [printable(latin1Bytes(declaration[1]!)), kindOf(declaration), reason].join('\t'),
    );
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
