/** Reads the small parts of a cluster: its indexes, search indexes and functions. */
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { declarationsIn } from '../search-indexes.ts';

/** Sends one command. Returns its reply, or null if the cluster has refused it. */
export type Ask = (words: string[]) => Promise<RespReply | null>;

/** Returns the items by their names, or null if the cluster has refused to list them. */
export type Listing = (ask: Ask) => Promise<Map<string, string> | null>;

/** A name is the database, a space and the prefix. */
export const indexesIn: Listing = async (ask) => {
  const reply = await ask(['INDEX', 'LIST']);
  return (
    reply &&
    new Map(reply.items.map(({ items }) => [`${textOf(items[3]!)} ${textOf(items[1]!)}`, '']))
  );
};

/** Aliases are items too. A cluster that lacks the command has none. */
export const searchIndexesIn: Listing = async (ask) => {
  const reply = await ask(['FT._DEFINITIONS']);
  if (reply !== null)
    return new Map(declarationsIn(reply).map((it) => [it[1]!, JSON.stringify(it)]));
  const known = await ask(['COMMAND', 'INFO', 'FT._DEFINITIONS']);
  return known?.items[0]?.items.length === 0 ? new Map() : null;
};

export const librariesIn: Listing = async (ask) => {
  const reply = await ask(['FUNCTION', 'LIST', 'WITHCODE']);
  return (
    reply && new Map(reply.items.map(({ items }) => [textOf(items[1]!)!, textOf(items.at(-1)!)!]))
  );
};
