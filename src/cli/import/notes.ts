/** Names the parts of a Redis that an import leaves out, and what it could not find out. */
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';

/** Every user may call HELLO, but INFO is not among the rights of `+@read`. */
export function notesOf(
  { info, hello }: { info: RespReply; hello: RespReply },
  database: number,
): string[] {
  const text = textOf(info) ?? '';
  const notes = [...text.matchAll(/^db(\d+):keys=(\d+)/gm)]
    .filter(([, index]) => Number(index) !== database)
    .map(
      ([, index, keys]) =>
        `database ${index} has ${keys} keys; end the URL with /${index} to import them`,
    );
  const mode = hello.items.find((_, at) => at % 2 === 1 && textOf(hello.items[at - 1]!) === 'mode');
  if (/^cluster_enabled:1/m.test(text) || (mode !== undefined && textOf(mode) === 'cluster')) {
    notes.push('this is one node of a Redis Cluster; import each of its masters');
  }
  if (info.kind === '-') {
    const cluster = mode === undefined ? ', or whether this is one node of a Redis Cluster' : '';
    const cause = text.startsWith('NOPERM') ? 'the user lacks the right +info' : text.trimEnd();
    notes.push(`could not check for keys in other databases${cluster}. INFO was refused: ${cause}`);
  }
  return notes;
}
