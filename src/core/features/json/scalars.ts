/** The commands on the numbers, strings and booleans of a document. */
import { formatDouble } from '../../../base/double.ts';
import { I64_MAX } from '../../../base/text.ts';
import { refuse } from '../../budget/refusal.ts';
import { spanOfText } from '../../commands/arguments.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { jsonCommand, NO_SUCH_KEY } from './call.ts';
import { Edits } from './edits.ts';
import { changeMatches, noMatchOfKind, readMatches } from './matches.ts';
import {
  type Arithmetic,
  type JsonNumber,
  NUMBER_WORK,
  numberText,
  readNumber,
} from './numbers.ts';
import { QUOTE, unquoted } from './text.ts';
import { ROOT, treeOf } from './tree.ts';

/** `formatDouble` computes with big integers. */
export const REPLIED_NUMBER_WORK = 8 * NUMBER_WORK;

/** Writes a number as a value of RESP. An integer that RESP cannot hold becomes a double. */
export function replyNumber(out: RespWriter, value: JsonNumber): void {
  if (typeof value === 'bigint' && value <= I64_MAX) out.bigint(value);
  else out.double(formatDouble(Number(value)));
}

/** RESP3 gets an array of numbers for any path. RESP2 gets JSON text. */
export const calculate = (arithmetic: Arithmetic) =>
  jsonCommand(function* (call) {
    const { out, meter } = call;
    const path = call.path(2);
    const given = yield* treeOf((yield* call.value(3)).text, meter);
    if (!given.isNumber(ROOT)) refuse('ERR the operand is not a number');
    const operand = readNumber(given.text(ROOT));
    const document = call.document();
    if (!document.exists) refuse(NO_SUCH_KEY);
    const tree = yield* call.tree(document);
    const nodes = yield* call.select(tree, path.steps);
    const edits = new Edits(tree);
    const texts: string[] = [];
    if (out.isResp3) out.array(nodes.length);
    for (const node of nodes) {
      const result = tree.isNumber(node) ? arithmetic(readNumber(tree.text(node)), operand) : null;
      const text = result === null ? 'null' : numberText(result);
      if (result !== null) edits.replace(node, spanOfText(text));
      if (out.isResp3 && result === null) out.null();
      else if (out.isResp3) replyNumber(out, result!);
      else if (result !== null || !path.isLegacy) texts.push(text);
      meter.spend(result === null ? NUMBER_WORK / 4 : REPLIED_NUMBER_WORK);
      if (meter.isDue) yield;
    }
    if (path.isLegacy && edits.isEmpty) refuse(noMatchOfKind({ path, kind: 'number' }));
    if (!out.isResp3) out.string(path.isLegacy ? texts.at(-1)! : `[${texts.join(',')}]`);
    yield* call.apply(document, edits);
  });

const [TRUE, FALSE] = [spanOfText('true'), spanOfText('false')];

export const toggle = jsonCommand((call) => {
  call.allowWords(3);
  const path = call.path(2);
  return changeMatches(call, { path, kind: 'boolean' }, (tree, node, edits) => {
    const text = tree.isTrue(node) ? FALSE : TRUE;
    edits.replace(node, text);
    if (path.isLegacy) call.out.span(text);
    else call.out.integer(text === TRUE ? 1 : 0);
  });
});

/** Lengths are in bytes. */
export const strlen = jsonCommand((call) => {
  call.allowWords(3);
  return readMatches(call, { path: call.path(2), kind: 'string' }, 'key', function* (tree, node) {
    call.out.integer((yield* tree.content(node)).bytes);
  });
});

export const strappend = jsonCommand(function* (call) {
  const { args, meter } = call;
  call.allowWords(4);
  const path = call.path(args.count === 4 ? 2 : args.count);
  const { text } = yield* call.value(args.count - 1);
  if (text.source[text.at] !== QUOTE) refuse('ERR the value to append is not a JSON string');
  const addedBytes = (yield* unquoted(text, meter)).bytes;
  const inside = { source: text.source, at: text.at + 1, bytes: text.bytes - 2 };
  yield* changeMatches(call, { path, kind: 'string' }, function* (tree, node, edits) {
    edits.extend(node, inside);
    call.out.integer((yield* tree.content(node)).bytes + addedBytes);
  });
});
