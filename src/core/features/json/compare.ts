/** Compares the values of documents, for filters and for JSON.ARRINDEX. */
import { compareBytes } from '../../../base/bytes.ts';
import { equalRanges } from '../../../base/copy.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { viewOf } from '../../commands/collection.ts';
import { Members } from './members.ts';
import { NUMBER_WORK, readNumber } from './numbers.ts';
import { type JsonTree, NO_NODE, type Node } from './tree.ts';

export interface Value {
  readonly tree: JsonTree;
  readonly node: Node;
}

/** The members of objects may differ in order. An integer never equals a double, as 3 and 3.0. */
export function* areEqual(left: Value, right: Value): Job<boolean> {
  const { tree, node } = left;
  const other = right.tree;
  const { source, at, bytes } = tree.text(node);
  tree.meter.spend(WORK.CELL);
  if (tree.meter.isDue) yield;
  if (other.end(right.node) - other.start(right.node) !== bytes) return false;
  tree.meter.spend(bytes);
  if (equalRanges(source, at, other.source, other.start(right.node), bytes)) return true;
  if (tree.first(node) === NO_NODE || tree.kind(node) !== other.kind(right.node)) return false;
  if (tree.count(node) !== other.count(right.node)) return false;
  const members = tree.isObject(node) ? yield* Members.of(other, right.node) : null;
  let twin = other.first(right.node);
  for (let child = tree.first(node); child !== NO_NODE; child = tree.next(node, child)) {
    if (members !== null) twin = members.find(tree.text(tree.name(child)));
    if (twin === NO_NODE) return false;
    if (!(yield* areEqual({ tree, node: child }, { tree: other, node: twin }))) return false;
    twin = other.next(right.node, twin);
  }
  return true;
}

/** Negative if `left` is less. Null: they are not two numbers or two strings. */
export function* orderOf(left: Value, right: Value): Job<number | null> {
  const { meter } = left.tree;
  if (left.tree.isNumber(left.node) && right.tree.isNumber(right.node)) {
    const one = readNumber(left.tree.text(left.node));
    const other = readNumber(right.tree.text(right.node));
    meter.spend(NUMBER_WORK);
    return one < other ? -1 : Number(one > other);
  }
  if (left.tree.kind(left.node) !== 'string' || right.tree.kind(right.node) !== 'string') {
    return null;
  }
  const one = viewOf(yield* left.tree.content(left.node));
  const other = viewOf(yield* right.tree.content(right.node));
  return compareBytes(one, other);
}
