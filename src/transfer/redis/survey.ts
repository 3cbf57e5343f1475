/** Reads what a Redis says about itself: its databases, and whether it is part of a cluster. */
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import type { Database } from './databases.ts';

export type Info = ReadonlyMap<string, string>;

export function infoIn(reply: RespReply): Info {
  const lines = reply.kind === '-' ? [] : textOf(reply)!.matchAll(/^([^#:\r\n]+):([^\r\n]*)/gm);
  return new Map([...lines].map(([, name, value]) => [name!, value!]));
}

export function databasesIn(info: RespReply): Database[] {
  const lines = (textOf(info) ?? '').matchAll(/^db(\d+):keys=(\d+)/gm);
  return [...lines].map(([, index, keys]) => ({ index: Number(index), keys: Number(keys) }));
}

/** Finds a value by its name in a reply of alternating names and values. */
export function replyAt({ items }: RespReply, name: string): RespReply | undefined {
  return items.find((_, at) => at % 2 === 1 && textOf(items[at - 1]!) === name);
}

/** The same value as text. Returns null if the name is missing. */
export function fieldOf(reply: RespReply, name: string): string | null {
  const value = replyAt(reply, name);
  return value === undefined ? null : textOf(value);
}

/**
 * Whether other servers have a share of the keys. Null: the server does not tell. Every user may call
 * HELLO, but INFO is not among the rights of `+@read`. Each node of our own clusters serves all keys.
 */
export function isClusterNode(info: Info, hello: RespReply): boolean | null {
  if (info.has('apex_quota')) return false;
  if (info.has('cluster_enabled')) return info.get('cluster_enabled') === '1';
  const mode = fieldOf(hello, 'mode');
  return mode === null && info.size === 0 ? null : mode === 'cluster';
}
