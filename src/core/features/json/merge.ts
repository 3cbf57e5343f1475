/** JSON Merge Patch (RFC 7396): the members of a patch replace those of an object, and null removes one. */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { Span } from '../../commands/collection.ts';
import type { Value } from './compare.ts';
import type { Edits } from './edits.ts';
import { Members } from './members.ts';
import { CLOSE_OBJECT, COLON, COMMA, OPEN_OBJECT, TextBuffer } from './text.ts';
import { type JsonTree, NO_NODE, type Node } from './tree.ts';

/** Adds the changes that `patch` makes to `target`. */
export function* mergeInto(target: Value, patch: Value, edits: Edits): Job {
  const { tree, node } = target;
  tree.meter.spend(WORK.KEY);
  if (tree.meter.isDue) yield;
  if (!tree.isObject(node) || !patch.tree.isObject(patch.node)) {
    return edits.replace(node, yield* withoutNulls(patch.tree, patch.node));
  }
  const unused = yield* Members.of(patch.tree, patch.node);
  for (let child = tree.first(node); child !== NO_NODE; child = tree.next(node, child)) {
    if (tree.meter.isDue) yield;
    const change = unused.take(tree.text(tree.name(child)));
    if (change === NO_NODE) continue;
    if (patch.tree.kind(change) === 'null') edits.remove(child);
    else yield* mergeInto({ tree, node: child }, { tree: patch.tree, node: change }, edits);
  }
  const added = new TextBuffer(0, tree.meter);
  yield* writeMembers(patch, unused, added);
  added.dropComma();
  if (added.used > 0) edits.append(node, added.span);
}

/** Returns what the patch makes of a missing value, or of one that is no object. */
export function* withoutNulls(tree: JsonTree, node: Node): Job<Span> {
  if (!tree.isObject(node)) return tree.text(node);
  const output = new TextBuffer(tree.text(node).bytes, tree.meter);
  tree.meter.spend(output.bytes.length);
  yield* writeObject({ tree, node }, output);
  return output.span;
}

function* writeObject(object: Value, output: TextBuffer): Job {
  output.byte(OPEN_OBJECT);
  yield* writeMembers(object, null, output);
  output.close(CLOSE_OBJECT);
}

/** Writes the members that are not null, each with a comma. With `only`, it leaves out all others. */
function* writeMembers({ tree, node }: Value, only: Members | null, output: TextBuffer): Job {
  for (let child = tree.first(node); child !== NO_NODE; child = tree.next(node, child)) {
    const name = tree.text(tree.name(child));
    tree.meter.spend(2 * WORK.CELL + name.bytes);
    if (tree.meter.isDue) yield;
    if (tree.kind(child) === 'null' || only?.find(name) === NO_NODE) continue;
    output.add(name);
    output.byte(COLON);
    if (tree.isObject(child)) yield* writeObject({ tree, node: child }, output);
    else {
      output.add(tree.text(child));
      tree.meter.spend(tree.text(child).bytes);
    }
    output.byte(COMMA);
  }
}
