/** What the tools need to know about the text of a JSON document. */

import { complete } from '../core/budget/job.ts';
import { UNMETERED } from '../core/budget/meter.ts';
import { latin1 } from '../core/commands/arguments.ts';
import { type Span, spanOf, viewOf } from '../core/commands/collection.ts';
import { compactText } from '../core/features/json/parse.ts';
import { type JsonTree, NO_NODE, type Node, ROOT, treeOf } from '../core/features/json/tree.ts';
import { VALUE_BYTES_MAX } from '../core/types.ts';

const compacted = (json: Uint8Array): Span | string =>
  complete(compactText(spanOf(json), UNMETERED));

/** Returns why a cluster refuses the document, or null. */
export function whyNoDocument(json: Uint8Array): string | null {
  if (json.length > VALUE_BYTES_MAX) return 'value over 8 MiB';
  const text = compacted(json);
  return typeof text === 'string' ? text.slice('ERR '.length) : null;
}

/**
 * Returns a text that equal documents share. It ignores the order of members, because two servers
 * need not agree on that after a member was deleted.
 */
export function comparableText(json: Uint8Array): string {
  const text = compacted(json);
  return typeof text === 'string' ? latin1(json) : sorted(complete(treeOf(text, UNMETERED)), ROOT);
}

function sorted(tree: JsonTree, parent: Node): string {
  const textOf = (node: Node): string => latin1(viewOf(tree.text(node)));
  if (tree.first(parent) === NO_NODE) return textOf(parent);
  const items: string[] = [];
  for (let child = tree.first(parent); child !== NO_NODE; child = tree.next(parent, child)) {
    const name = tree.isObject(parent) ? `${textOf(tree.name(child))}:` : '';
    items.push(name + sorted(tree, child));
  }
  return tree.isObject(parent) ? `{${items.sort().join()}}` : `[${items.join()}]`;
}
