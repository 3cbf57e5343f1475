/** The client side of a watch, for `kv watch`, the HTTP API and the simulator. */
import { type RespReply, textOf, type Word } from './client.ts';
import { cursorText, readCursor } from './watching.ts';

export interface ChangeEvent {
  readonly kind: 'put' | 'delete' | 'expire' | 'flush';
  readonly key: Uint8Array;
  readonly type: string | null;
  readonly value: Uint8Array | null;
}

/** All events of one revision. */
export interface Change {
  readonly kind: 'change';
  readonly cursor: string;
  readonly group: number;
  readonly revision: number;
  readonly events: ChangeEvent[];
}

export type WatchNews =
  | Change
  | { readonly kind: 'start' | 'synced'; readonly cursor: string }
  | { readonly kind: 'progress'; readonly cursor: string; readonly ageMs: number }
  | { readonly kind: 'end'; readonly code: string; readonly detail: string };

export interface WatchOptions {
  readonly name: Word;
  readonly isPrefix: boolean;
  readonly after: string | null;
  readonly hasValues: boolean;
}

export const watchWords = (id: string, options: WatchOptions): Word[] => [
  ...['CHANGES', 'WATCH', id, options.isPrefix ? 'PREFIX' : 'KEY', options.name],
  ...(options.after === null ? [] : ['AFTER', options.after]),
  ...(options.hasValues ? [] : ['NOVALUES']),
];

/** The id of the watch that a push belongs to. Null: it is another reply. */
export const watchIdOf = ({ kind, items }: RespReply): string | null =>
  kind === '>' && textOf(items[0]!) === 'watch' ? textOf(items[1]!) : null;

/** Reads the pushes of one watch, and hands out only whole revisions. */
export class WatchReader {
  #held: RespReply[] = [];

  read({ items }: RespReply): WatchNews[] {
    const [kind, first, second] = items.slice(2, 5).map(textOf) as [string, string, string | null];
    if (kind === 'start' || kind === 'synced') return [{ kind, cursor: first }];
    if (kind === 'progress') return [{ kind, cursor: first, ageMs: Number(second) }];
    if (kind === 'end') return [{ kind, code: first, detail: second! }];
    if (kind !== 'events') return [];
    for (const event of items[5]!.items) this.#held.push(event);
    return second === null ? [] : changesOf(this.#held.splice(0), Number(first), second);
  }
}

function changesOf(events: readonly RespReply[], group: number, last: string): Change[] {
  const { cluster, revisions } = readCursor(last)!;
  const changes: Change[] = [];
  for (const { items } of events) {
    const revision = Number(textOf(items[1]!));
    if (changes.at(-1)?.revision !== revision) {
      const cursor = cursorText(cluster!, revisions.with(group, revision));
      changes.push({ kind: 'change', cursor, group, revision, events: [] });
    }
    const kind = textOf(items[0]!) as ChangeEvent['kind'];
    const [key, type, value] = [items[2]!.value!, textOf(items[3]!), items[4]!.value];
    changes.at(-1)!.events.push({ kind, key, type, value });
  }
  return changes;
}
