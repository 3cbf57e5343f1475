/**
 * The JSON commands. The reference does not implement JSON a second time. It runs the real commands
 * on documents that it holds as strings, so it checks all that lies between a command and a key:
 * storage, expiry, revisions, the quota, snapshots and the state hash.
 */

import { complete } from '../../../../src/core/budget/job.ts';
import { SINCE } from '../../../../src/core/capabilities.ts';
import { Arguments, latin1 } from '../../../../src/core/commands/arguments.ts';
import { type Span, spanOf, viewOf } from '../../../../src/core/commands/collection.ts';
import type { KeySpace } from '../../../../src/core/commands/key-space.ts';
import { COMMAND, type Command, hasFlag } from '../../../../src/core/commands/row.ts';
import { RespWriter } from '../../../../src/core/commands/writer.ts';
import { JSON_TYPE } from '../../../../src/core/features/json/document.ts';
import { JSON_COMMANDS } from '../../../../src/core/features/json/table.ts';
import { valueBytesMaxOf } from '../../../../src/core/settings.ts';
import { bytesOf } from '../commands.ts';
import type { Draft } from '../draft.ts';
import { type Model, typeOf } from '../key-space.ts';
import { CELL_OVERHEAD } from './hashed.ts';
import { ErrorReply, modelAt, type Reply, type Rows, type Run } from './row.ts';

export interface DocumentModel extends Model {
  readonly text: string;
}

export const documentAt = (draft: Draft, key: string): string | null =>
  modelAt<DocumentModel>(draft, key, JSON_TYPE)?.text ?? null;

export function storeDocument(draft: Draft, key: string, text: string): void {
  const model: DocumentModel = {
    type: JSON_TYPE,
    text,
    bytes: text.length + CELL_OVERHEAD,
    cells: 1,
    overhead: 6,
    encoding: 'raw',
    probes: (name) => [['JSON.GET', name]],
  };
  draft.rewrite(key, model);
}

/** The new text of each changed key. Null removes the key. */
type Changes = Map<string, string | null>;

/** The part of a key space that JSON commands use. It leaves the draft as it is. */
function keySpaceOf(draft: Draft, changes: Changes): KeySpace {
  const documents = new Map<string, object>();
  const open = (key: string) => {
    const text = documentAt(draft, key);
    const set = (span: Span) => changes.set(key, latin1(viewOf(span)));
    const cells = {
      value: spanOf(bytesOf(text ?? '')),
      seek: () => text !== null,
      forgetCell() {},
      setValue: set,
      insert: (_: number, span: Span) => set(span),
    };
    return { exists: text !== null, cells };
  };
  const collection = (args: Arguments, word: number) => {
    const key = args.text(word);
    const value = draft.find(key)?.value;
    if (value !== undefined && typeOf(value) !== JSON_TYPE) return null;
    if (!documents.has(key)) documents.set(key, open(key));
    return documents.get(key);
  };
  return {
    collection,
    sourceCollection: collection,
    anyKey: (args: Arguments, word: number) => args.text(word),
    remove: (key: string) => changes.set(key, null),
    level: draft.level,
    valueBytesMax: valueBytesMaxOf(draft.settings),
    isDue: false,
    charge: () => true,
    spend() {},
    nameEvents() {},
  } as unknown as KeySpace;
}

/** Reads a reply of RESP2, because a script gets it as a value. */
function replyOf(text: string): Reply {
  let at = 0;
  const next = (): Reply => {
    const end = text.indexOf('\r\n', at);
    const [kind, line] = [text[at], text.slice(at + 1, end)];
    at = end + 2;
    if (kind === '-') throw new ErrorReply(line);
    if (kind === '+') return { simple: line };
    if (kind === ':') return BigInt(line);
    if (kind === '*') return Array.from({ length: Number(line) }, next);
    if (line === '-1') return null;
    at += Number(line) + 2;
    return text.slice(end + 2, at - 2);
  };
  return next();
}

const runOf =
  ({ name, run }: Command): Run =>
  (draft, ...words) => {
    const args = Arguments.of([...name.split('|'), ...words].map(bytesOf));
    const changes: Changes = new Map();
    const replyIn = (isResp3: boolean): string => {
      const out = Object.assign(new RespWriter(), { isResp3 });
      const job = run!(args, keySpaceOf(draft, changes), out);
      if (job !== undefined) complete(job);
      return latin1(out.arena.take());
    };
    const reply = { resp2: replyOf(replyIn(false)), resp3: { raw: replyIn(true) } };
    for (const [key, text] of changes) {
      if (text === null) draft.remove(key);
      else storeDocument(draft, key, text);
    }
    return reply;
  };

function accessOf(row: Command) {
  if (hasFlag(row, COMMAND.FREES)) return 'free';
  return hasFlag(row, COMMAND.WRITES) ? 'write' : 'read';
}

export const JSON_ROWS: Rows = Object.fromEntries(
  JSON_COMMANDS.map((row) => [
    row.name.toUpperCase().replace('|', ' '),
    [row.arity, accessOf(row), runOf(row), SINCE.json],
  ]),
);
