/** Reads the small parts of a cluster: its indexes and functions. */
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';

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

export const librariesIn: Listing = async (ask) => {
  const reply = await ask(['FUNCTION', 'LIST', 'WITHCODE']);
  return (
    reply && new Map(reply.items.map(({ items }) => [textOf(items[1]!)!, textOf(items.at(-1)!)!]))
  );
};
