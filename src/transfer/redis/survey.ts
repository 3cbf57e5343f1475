/** Reads what a Redis says about itself: its databases, and whether it is part of a cluster. */
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import type { Database } from './databases.ts';

export function databasesIn(info: RespReply): Database[] {
  const lines = (textOf(info) ?? '').matchAll(/^db(\d+):keys=(\d+)/gm);
  return [...lines].map(([, index, keys]) => ({ index: Number(index), keys: Number(keys) }));
}

/** Every user may call HELLO, but INFO is not among the rights of `+@read`. */
export function notesOf(
  { info, hello }: { info: RespReply; hello: RespReply },
  knowsDatabases: boolean,
): string[] {
  const text = textOf(info) ?? '';
  const notes: string[] = [];
  const mode = hello.items.find((_, at) => at % 2 === 1 && textOf(hello.items[at - 1]!) === 'mode');
  if (/^cluster_enabled:1/m.test(text) || (mode !== undefined && textOf(mode) === 'cluster')) {
    notes.push('this is one node of a Redis Cluster; import each of its masters');
  }
  if (!knowsDatabases) {
    const cluster = mode === undefined ? ', or whether this is one node of a Redis Cluster' : '';
    const cause = text.startsWith('NOPERM') ? 'the user lacks the right +info' : text.trimEnd();
    notes.push(`could not check for keys in other databases${cluster}. INFO was refused: ${cause}`);
  }
  return notes;
}
