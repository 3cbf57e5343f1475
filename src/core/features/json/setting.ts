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
import { JSON_DOCUMENT, storeText } from './document.ts';
import { Edits } from './edits.ts';
import { mergeInto, withoutNulls } from './merge.ts';
import { type Parsed, parseShort, SHORT_INPUT_BYTES } from './parse.ts';
import { isSingular, type JsonPath, rootPathOf } from './path.ts';
import { COLON, TextBuffer } from './text.ts';
import { type JsonTree, NO_NODE, type Node, ROOT, treeOf } from './tree.ts';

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
  const old = document.exists ? call.text(document) : null;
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
  call: JsonCall,
  old: Span | null,
  { path, value, condition }: Assignment,
): Job<Span | null> {
  const { meter } = call;
  if (path.steps.length === 0)
    return condition === (old === null ? 'XX' : 'NX') ? null : value.text;
  if (old === null) return condition === 'XX' ? null : refuse(NOT_AT_ROOT);
  const tree = yield* treeOf(old, meter);
  const nodes = yield* call.select(tree, path.steps);
  if (condition === (nodes.length === 0 ? 'XX' : 'NX')) return null;
  const edits = new Edits(tree, value.depth);
  if (nodes.length === 0) addMember(call, edits, yield* vacancyOf(call, tree, path), value.text);
  for (const node of nodes) {
    edits.replace(node, value.text);
    if (meter.isDue) yield;
  }
  return edits.isEmpty ? null : yield* edits.result();
}

/** The place of a member that an object lacks. */
interface Vacancy {
  readonly parent: Node;
  readonly name: Span;
}

/** For a path without a match. Returns null unless the steps before its last lead to an object. */
function* vacancyOf(call: JsonCall, tree: JsonTree, path: JsonPath): Job<Vacancy | null> {
  if (!isSingular(path)) refuse('ERR wrong static path: a new value needs a path to one place');
  const last = path.steps.at(-1)!.selectors[0]!;
  if (last.kind !== 'name') return refuse('ERR array index out of range');
  const [parent] = yield* call.select(tree, path.steps.slice(0, -1));
  return parent === undefined || !tree.isObject(parent) ? null : { parent, name: last.name };
}

function addMember(call: JsonCall, edits: Edits, vacancy: Vacancy | null, value: Span): void {
  if (vacancy === null) return;
  const member = new TextBuffer(vacancy.name.bytes + 1 + value.bytes, call.meter);
  member.add(vacancy.name);
  member.byte(COLON);
  member.add(value);
  edits.append(vacancy.parent, member.span);
}

/** Returns the node of `tree` that has the same names and indexes above it as `node` in `old`, or NO_NODE. */
function* counterpartOf(old: JsonTree, node: Node, tree: JsonTree): Job<Node> {
  let same = ROOT;
  for (let parent = ROOT; parent !== node && same !== NO_NODE;) {
    let [child, index] = [old.first(parent), 0];
    for (; old.after(child) <= node; index++) child = old.next(parent, child);
    old.meter.spend(WORK.CELL + WORK.STEP * index);
    if (old.kind(parent) !== tree.kind(same)) return NO_NODE;
    same = old.isArray(parent)
      ? tree.element(same, index)
      : tree.member(same, old.text(old.name(child)));
    parent = child;
    if (old.meter.isDue) yield;
  }
  return same;
}

/**
 * For a document that an earlier part of the same JSON.MSET has changed to `text`. The path finds its
 * places in the stored document, and the value goes to those that `text` still has.
 */
function* textAfterFurtherSet(
  call: JsonCall,
  document: Collection,
  text: Span,
  { path, value }: Assignment,
): Job<Span | null> {
  if (path.steps.length === 0) return value.text;
  if (!document.exists) refuse(NOT_AT_ROOT);
  const [old, tree] = [yield* call.tree(document), yield* treeOf(text, call.meter)];
  const nodes = yield* call.select(old, path.steps);
  const edits = new Edits(tree, value.depth);
  for (const node of nodes) {
    const same = yield* counterpartOf(old, node, tree);
    if (same !== NO_NODE) edits.replace(same, value.text);
  }
  const vacancy = nodes.length === 0 ? yield* vacancyOf(call, old, path) : null;
  if (vacancy !== null) {
    const [parent, { name }] = [yield* counterpartOf(old, vacancy.parent, tree), vacancy];
    const isFree =
      parent !== NO_NODE && tree.isObject(parent) && tree.member(parent, name) === NO_NODE;
    if (isFree) addMember(call, edits, { parent, name }, value.text);
  }
  return edits.isEmpty ? null : yield* edits.result();
}

const MSET_EVENTS = [keyEvent('d', 'json.mset')];

/** An error changes nothing. A path without a parent is passed over. */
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
    const earlier = texts.get(document);
    const old = earlier ?? (document.exists ? call.text(document) : null);
    const text =
      earlier !== undefined && call.isAsInRedis
        ? yield* textAfterFurtherSet(call, document, earlier, assignment)
        : yield* textAfterSet(call, old, assignment);
    if (text === null) isComplete = false;
    else texts.set(document, text);
    // All new texts are held until the end, so each counts in full towards the request's limit.
    meter.hold(WORK.KEY + args.bytes[word]! + (text?.bytes ?? 0));
    if (meter.isDue) yield;
  }
  for (const [document, text] of texts) {
    storeText(document, text, keys);
    if (meter.isDue) yield;
  }
  keys.nameEvents(MSET_EVENTS);
  if (isComplete || call.isAsInRedis) call.out.raw(OK);
  else call.out.null();
});

/** Where nothing exists yet, the patch is stored with its nulls. RFC 7396 would drop them. */
function* newValueOf(call: JsonCall, patch: JsonTree): Job<Span> {
  return call.isAsInRedis ? patch.text(ROOT) : yield* withoutNulls(patch, ROOT);
}

export const merge = jsonCommand(function* (call) {
  const { out, meter } = call;
  const path = call.path(2);
  const patch = yield* treeOf((yield* call.value(3)).text, meter);
  const document = call.document();
  if (!document.exists) {
    if (path.steps.length > 0) refuse(NOT_AT_ROOT);
    storeText(document, yield* newValueOf(call, patch), call.keys);
    return out.raw(OK);
  }
  const tree = yield* call.tree(document);
  const nodes = yield* call.select(tree, path.steps);
  const edits = new Edits(tree, patch.depth);
  if (nodes.length === 0) {
    const value = yield* newValueOf(call, patch);
    addMember(call, edits, yield* vacancyOf(call, tree, path), value);
  }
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
  for (const node of yield* call.select(tree, steps)) {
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
  for (const node of yield* call.select(tree, steps)) {
    call.meter.spend(WORK.CELL);
    if (tree.first(node) !== NO_NODE) {
      edits.replace(node, tree.isArray(node) ? EMPTY_ARRAY : EMPTY_OBJECT);
    } else if (tree.isNumber(node) && tree.double(node) !== 0) edits.replace(node, ZERO);
    if (call.meter.isDue) yield;
  }
  yield* call.apply(document, edits);
  call.out.integer(edits.applied);
});
