/** The commands that put values at a path or take them away: SET, MSET, MERGE, DEL and CLEAR. */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { refusalOf, refuse } from '../../budget/refusal.ts';
import { spanOfText } from '../../commands/arguments.ts';
import type { Collection, Span } from '../../commands/collection.ts';
import { keyEvent } from '../../commands/events.ts';
import { SYNTAX_ERROR_TEXT } from '../../commands/replies.ts';
import type { Run } from '../../commands/row.ts';
import { type JsonCall, jsonCommand, NO_SUCH_KEY, OTHER_TYPE, REFUSAL_WORK } from './call.ts';
import { JSON_DOCUMENT, storeText, textOf } from './document.ts';
import { Edits } from './edits.ts';
import { mergeInto, withoutNulls } from './merge.ts';
import { type Parsed, parseShort, SHORT_INPUT_BYTES } from './parse.ts';
import { isSingular, type JsonPath, rootPathOf } from './path.ts';
import { select } from './select.ts';
import { COLON, TextBuffer } from './text.ts';
import { type JsonTree, NO_NODE, ROOT, treeOf } from './tree.ts';

const NOT_AT_ROOT = 'ERR new objects must be created at the root';
const OK = '+OK\r\n';

type Condition = 'NX' | 'XX' | null;

/** Frameworks write whole documents, so a short one needs no job, no tree and no buffer. */
export const set: Run = (args, keys, out) => {
  const isShort = args.count === 4 && args.bytes[3]! <= SHORT_INPUT_BYTES;
  if (!isShort || rootPathOf(args.span(2)) === null) return setAnywhere(args, keys, out);
  let text: Span | null;
  try {
    text = parseShort(args.span(3), keys);
  } catch (error) {
    keys.spend(REFUSAL_WORK);
    return out.error(refusalOf(error));
  }
  if (text === null) return setAnywhere(args, keys, out);
  const document = keys.collection(args, 1, JSON_DOCUMENT);
  if (document === null) return out.error(OTHER_TYPE);
  storeText(document, text, keys);
  return out.raw(OK);
};

function readCondition({ args }: JsonCall): Condition {
  const condition = args.oneOf(4, ['NX', 'XX']);
  const next = condition === null ? 4 : 5;
  const unsupported = args.oneOf(next, ['FPHA', 'FORMAT']);
  if (unsupported !== null) refuse(`ERR the option ${unsupported} of JSON.SET is not supported`);
  return next < args.count ? refuse(SYNTAX_ERROR_TEXT) : condition;
}

const setAnywhere = jsonCommand(function* (call) {
  const condition = readCondition(call);
  const path = call.path(2);
  const value = yield* call.value(3);
  const document = call.document();
  const old = document.exists ? textOf(document) : null;
  const text = yield* textAfterSet(call, old, { path, value, condition });
  if (text === null) return call.out.null();
  storeText(document, text, call.keys);
  call.out.raw(OK);
});

interface Assignment {
  readonly path: JsonPath;
  readonly value: Parsed;
  readonly condition: Condition;
}

/** `old` is null for a missing key. Returns null if the condition fails or the path has no parent. */
function* textAfterSet(
  { meter }: JsonCall,
  old: Span | null,
  { path, value, condition }: Assignment,
): Job<Span | null> {
  if (path.steps.length === 0)
    return condition === (old === null ? 'XX' : 'NX') ? null : value.text;
  if (old === null) return condition === 'XX' ? null : refuse(NOT_AT_ROOT);
  const tree = yield* treeOf(old, meter);
  const nodes = yield* select(tree, path.steps);
  if (condition === (nodes.length === 0 ? 'XX' : 'NX')) return null;
  const edits = new Edits(tree, value.depth);
  if (nodes.length === 0) yield* addMember(tree, edits, path, value.text);
  for (const node of nodes) {
    edits.replace(node, value.text);
    if (meter.isDue) yield;
  }
  return edits.isEmpty ? null : yield* edits.result();
}

/** For a path without a match: adds its last step, if the steps before it lead to an object. */
function* addMember(tree: JsonTree, edits: Edits, path: JsonPath, value: Span): Job {
  if (!isSingular(path)) refuse('ERR wrong static path: a new value needs a path to one place');
  const last = path.steps.at(-1)!.selectors[0]!;
  if (last.kind !== 'name') return refuse('ERR array index out of range');
  const [parent] = yield* select(tree, path.steps.slice(0, -1));
  if (parent === undefined || !tree.isObject(parent)) return;
  const member = new TextBuffer(last.name.bytes + 1 + value.bytes);
  member.add(last.name);
  member.byte(COLON);
  member.add(value);
  edits.append(parent, member.span);
}

const MSET_EVENTS = [keyEvent('d', 'json.mset')];

/** An error changes nothing. A path without a parent is passed over, and makes the reply null. */
export const mset = jsonCommand(function* (call) {
  const { args, keys, meter } = call;
  if (args.count % 3 !== 1) call.allowWords(0);
  const texts = new Map<Collection, Span>();
  let isComplete = true;
  for (let word = 1; word < args.count; word += 3) {
    const assignment = {
      path: call.path(word + 1),
      value: yield* call.value(word + 2),
      condition: null,
    };
    const document = call.document(word);
    const old = texts.get(document) ?? (document.exists ? textOf(document) : null);
    const text = yield* textAfterSet(call, old, assignment);
    if (text === null) isComplete = false;
    else texts.set(document, text);
    // All new texts are held until the end, so each counts in full towards the request's limit.
    keys.charge(WORK.KEY + args.bytes[word]! + (text?.bytes ?? 0));
    if (meter.isDue) yield;
  }
  for (const [document, text] of texts) {
    storeText(document, text, keys);
    if (meter.isDue) yield;
  }
  keys.nameEvents(MSET_EVENTS);
  if (isComplete) call.out.raw(OK);
  else call.out.null();
});

export const merge = jsonCommand(function* (call) {
  const { out, meter } = call;
  const path = call.path(2);
  const patch = yield* treeOf((yield* call.value(3)).text, meter);
  const document = call.document();
  if (!document.exists) {
    if (path.steps.length > 0) refuse(NOT_AT_ROOT);
    storeText(document, yield* withoutNulls(patch, ROOT), call.keys);
    return out.raw(OK);
  }
  const tree = yield* call.tree(document);
  const nodes = yield* select(tree, path.steps);
  const edits = new Edits(tree, patch.depth);
  if (nodes.length === 0) yield* addMember(tree, edits, path, yield* withoutNulls(patch, ROOT));
  if (nodes.length === 0 && edits.isEmpty) return out.null();
  for (const node of nodes) yield* mergeInto({ tree, node }, { tree: patch, node: ROOT }, edits);
  yield* call.apply(document, edits);
  out.raw(OK);
});

export const del = jsonCommand(function* (call) {
  const { args, keys, out, meter } = call;
  call.allowWords(3);
  const { steps } = call.path(2);
  const document = call.document();
  if (!document.exists) return out.integer(0);
  if (steps.length === 0) {
    keys.remove(keys.anyKey(args, 1));
    return out.integer(1);
  }
  const tree = yield* call.tree(document);
  const edits = new Edits(tree);
  for (const node of yield* select(tree, steps)) {
    edits.remove(node);
    if (meter.isDue) yield;
  }
  yield* call.apply(document, edits);
  out.integer(edits.applied);
});

const [ZERO, EMPTY_ARRAY, EMPTY_OBJECT] = ['0', '[]', '{}'].map(spanOfText) as [Span, Span, Span];

/** It counts only the values that were not empty or zero. */
export const clear = jsonCommand(function* (call) {
  call.allowWords(3);
  const { steps } = call.path(2);
  const document = call.document();
  if (!document.exists) refuse(NO_SUCH_KEY);
  const tree = yield* call.tree(document);
  const edits = new Edits(tree);
  for (const node of yield* select(tree, steps)) {
    call.meter.spend(WORK.CELL);
    if (tree.first(node) !== NO_NODE) {
      edits.replace(node, tree.isArray(node) ? EMPTY_ARRAY : EMPTY_OBJECT);
    } else if (tree.isNumber(node) && tree.double(node) !== 0) edits.replace(node, ZERO);
    if (call.meter.isDue) yield;
  }
  yield* call.apply(document, edits);
  call.out.integer(edits.applied);
});
