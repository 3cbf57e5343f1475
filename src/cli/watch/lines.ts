/** What `kv watch` prints of a revision. */
import { jsonField } from '../../client/json-field.ts';
import type { Change, ChangeEvent } from '../../core/protocol/resp/watch-pushes.ts';
import { printable, printableJson } from '../../terminal/quoting.ts';

/** A line for each event, with tabs between revision, kind, key, type and value. */
export const textLines = ({ revision, events }: Change): string =>
  events.map((event) => `${[revision, ...fieldsOf(event)].join('\t')}\n`).join('');

function fieldsOf({ kind, key, type, value }: ChangeEvent): string[] {
  if (kind === 'flush') return [kind];
  const shown = [kind, printable(key), type, value === null ? null : printable(value)];
  return shown.filter((field) => field !== null);
}

export function jsonLine({ cursor, group, revision, events }: Change): string {
  const objects = events.map(({ kind, key, type, value }) => ({
    kind,
    ...jsonField('key', kind === 'flush' ? null : key),
    ...(type === null ? {} : { type }),
    ...jsonField('value', value),
  }));
  return `${printableJson({ cursor, group, revision, events: objects })}\n`;
}
