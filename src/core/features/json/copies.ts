/** How DUMP, RESTORE, backups, exports and standbys carry a JSON document: as its text. */
import { complete, type Job } from '../../budget/job.ts';
import { UNMETERED } from '../../budget/meter.ts';
import { SINCE } from '../../capabilities.ts';
import { latin1 } from '../../commands/arguments.ts';
import { type Collection, type Span, spanOf, viewOf } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import type { WholeType } from '../data-type.ts';
import { JSON_DOCUMENT, storeText, textOf } from './document.ts';
import { JsonMeter } from './limits.ts';
import { compactText } from './parse.ts';
import { convertPayload, READERS, TEXT_ID } from './rdb.ts';
import { whyRounded } from './rounding.ts';
import { type JsonTree, NO_NODE, type Node, ROOT, treeOf } from './tree.ts';

function* restore(json: Uint8Array, keys: KeySpace): Job<Collection | string> {
  const meter = new JsonMeter(keys);
  meter.noteText(json.length);
  const text = yield* compactText(spanOf(json), meter);
  if (typeof text === 'string') return text.slice('ERR '.length);
  const document = keys.fresh(JSON_DOCUMENT);
  storeText(document, text, keys);
  return document;
}

const compacted = (json: Uint8Array): Span | string =>
  complete(compactText(spanOf(json), UNMETERED));

function whyInvalid(json: Uint8Array): string | null {
  const text = compacted(json);
  return typeof text === 'string' ? text.slice('ERR '.length) : null;
}

/** It ignores the order of members, because two servers need not agree on that after a member was deleted. */
function comparable(json: Uint8Array): string {
  const text = compacted(json);
  return typeof text === 'string' ? latin1(json) : sorted(complete(treeOf(text, UNMETERED)), ROOT);
}

function sorted(tree: JsonTree, parent: Node): string {
  const textAt = (node: Node): string => latin1(viewOf(tree.text(node)));
  if (tree.first(parent) === NO_NODE) return textAt(parent);
  const items: string[] = [];
  for (let child = tree.first(parent); child !== NO_NODE; child = tree.next(parent, child)) {
    const name = tree.isObject(parent) ? `${textAt(tree.name(child))}:` : '';
    items.push(name + sorted(tree, child));
  }
  return tree.isObject(parent) ? `{${items.sort().join()}}` : `[${items.join()}]`;
}

export const JSON_COPIES: WholeType = {
  form: 'whole',
  shape: JSON_DOCUMENT,
  title: 'JSON document',
  group: 'json',
  level: SINCE.json,
  payloadId: TEXT_ID,
  moduleName: 'ReJSON',
  bytesOf: (document) => viewOf(textOf(document)),
  restore,
  whyInvalid,
  whyAltered: whyRounded,
  readCommand: 'JSON.GET',
  writeCommand: (key, json) => ['JSON.SET', key, '$', json],
  comparable,
  // Tools that read the line would round the numbers of an unquoted document, and sort its names.
  asText: {
    alias: 'json',
    unquoted: "a JSON document must be quoted. Convert it with: jq -c '.value |= tojson'",
    invalid: 'the document cannot be stored',
  },
  inRedis: {
    modules: ['ReJSON', 'json'],
    readers: READERS,
    otherVersion: 'another format of the JSON module',
    exportNote:
      'the file has JSON documents. Only Redis 8, or a server with a JSON module, can load it',
    convertPayload,
  },
};
