/** What a command on a node's machine learns about that node from the node's own environment. */
import { entriesIn, readTextFile } from './entries.ts';
import { isServiceLink, variableOf } from './variables.ts';

export const DEFAULT_PORT = 7001;

/** Returns the text for a flag of `kv serve`: from its variable, or from the file in APEX_CONFIG. */
export function ownNodeValue(flag: string): string | null {
  const variable = variableOf(flag);
  const { [variable]: text, APEX_CONFIG } = process.env;
  if (text && !isServiceLink(variable)) return text;
  const entries = APEX_CONFIG ? entriesIn(readTextFile(APEX_CONFIG)) : [];
  return entries.find(({ key }) => key === flag)?.value?.toString() ?? null;
}
