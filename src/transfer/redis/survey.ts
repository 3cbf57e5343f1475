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

/** Every user may call HELLO, but INFO is not among the rights of `+@read`. */
export function notesOf(
  { info, hello }: { info: RespReply; hello: RespReply },
  knowsDatabases: boolean,
): string[] {
  const text = textOf(info) ?? '';
  const notes: string[] = [];
  const mode = fieldOf(hello, 'mode');
  if (/^cluster_enabled:1/m.test(text) || mode === 'cluster') {
    notes.push('this is one node of a Redis Cluster; import each of its masters');
  }
  if (!knowsDatabases) {
    const cluster = mode === null ? ', or whether this is one node of a Redis Cluster' : '';
    const cause = text.startsWith('NOPERM') ? 'the user lacks the right +info' : text.trimEnd();
    notes.push(`could not check for keys in other databases${cluster}. INFO was refused: ${cause}`);
  }
  return notes;
}
