/** The commands that describe values: their kinds, their members, their sizes, and their form in RESP. */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { refuse } from '../../budget/refusal.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { type JsonCall, jsonCommand, noSuchPath } from './call.ts';
import { textOf } from './document.ts';
import { readMatches, type Target } from './matches.ts';
import { readNumber } from './numbers.ts';
import { REPLIED_NUMBER_WORK, replyNumber } from './scalars.ts';
import { type JsonTree, NO_NODE, type Node } from './tree.ts';

function targetOf(call: JsonCall, kind: Target['kind']): Target {
  call.allowWords(3);
  return { path: call.path(2), kind };
}

/** RESP3 has one more array around the reply. */
export const type = jsonCommand((call) => {
  const { out } = call;
  if (out.isResp3) out.array(1);
  return readMatches(call, targetOf(call, null), 'all', (tree, node) =>
    out.string(tree.kind(node)),
  );
});

export const objlen = jsonCommand((call) =>
  readMatches(call, targetOf(call, 'object'), 'key-and-path', (tree, object) => {
    call.out.integer(tree.count(object));
  }),
);

export const objkeys = jsonCommand((call) =>
  readMatches(call, targetOf(call, 'object'), 'key-and-path', function* (tree, object) {
    call.out.array(tree.count(object));
    for (let child = tree.first(object); child !== NO_NODE; child = tree.next(object, child)) {
      call.out.span(yield* tree.content(tree.name(child)));
      call.meter.spend(2 * WORK.CELL);
      if (call.meter.isDue) yield;
    }
  }),
);

export const resp = jsonCommand((call) =>
  readMatches(call, targetOf(call, null), 'all', (tree, node) => writeResp(call.out, tree, node)),
);

/** An array or object becomes an array that starts with its opening bracket. */
function* writeResp(out: RespWriter, tree: JsonTree, node: Node): Job {
  const kind = tree.kind(node);
  tree.meter.spend(kind === 'number' ? REPLIED_NUMBER_WORK : WORK.KEY / 2);
  if (tree.meter.isDue) yield;
  if (kind === 'null') out.null();
  else if (kind === 'boolean') out.raw(`+${tree.isTrue(node)}\r\n`);
  else if (kind === 'string') out.span(yield* tree.content(node));
  else if (tree.isNumber(node)) replyNumber(out, readNumber(tree.text(node)));
  else {
    out.array(1 + (kind === 'object' ? 2 : 1) * tree.count(node));
    out.raw(kind === 'object' ? '+{\r\n' : '+[\r\n');
    for (let child = tree.first(node); child !== NO_NODE; child = tree.next(node, child)) {
      if (kind === 'object') out.span(yield* tree.content(tree.name(child)));
      yield* writeResp(out, tree, child);
    }
  }
}

/** The size of a value is that of its compact text. A missing key takes none. */
export const debugMemory = jsonCommand(function* (call) {
  const { out, meter } = call;
  call.allowWords(4);
  const path = call.path(3);
  const document = call.document(2);
  if (!document.exists) return path.isLegacy ? out.integer(0) : out.array(0);
  if (path.isLegacy && path.steps.length === 0) return out.integer(textOf(document).bytes);
  const tree = yield* call.tree(document);
  const nodes = yield* call.select(tree, path.steps);
  if (path.isLegacy) return out.integer(tree.text(nodes[0] ?? refuse(noSuchPath(path.full))).bytes);
  out.array(nodes.length);
  for (const node of nodes) {
    out.integer(tree.text(node).bytes);
    meter.spend(WORK.CELL);
    if (meter.isDue) yield;
  }
});
