/**
 * The frame of the commands that act on values of one kind, such as arrays.
 *
 * A path with `$` gives an array with a reply for each match, which is null for another kind. A legacy
 * path gives one reply or an error. A read then takes the first match. A write changes all that have
 * the right kind, and replies for the last.
 */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { refuse } from '../../budget/refusal.ts';
import { type JsonCall, NO_SUCH_KEY, noSuchPath } from './call.ts';
import { Edits } from './edits.ts';
import type { JsonPath } from './path.ts';
import type { JsonTree, Kind, Node } from './tree.ts';

/** Writes the reply for one match. */
// biome-ignore lint/suspicious/noConfusingVoidType: most of them return nothing.
export type Visit = (tree: JsonTree, node: Node, edits: Edits) => void | Job;

export interface Target {
  readonly path: JsonPath;
  /** Null: any kind. */
  readonly kind: Exclude<Kind, 'null' | 'integer'> | null;
}

const MATCH_WORK = 2 * WORK.CELL;

export const hasKind = (tree: JsonTree, node: Node, kind: Target['kind']): boolean =>
  kind === null || (kind === 'number' ? tree.isNumber(node) : tree.kind(node) === kind);

export const noMatchOfKind = ({ path, kind }: Target): string =>
  `${noSuchPath(path.given)} or not ${kind === 'array' || kind === 'object' ? 'an' : 'a'} ${kind}`;

/** Which absences a legacy path answers with null. A path with `$` needs its key, except with `all`. */
export type Lenience = 'none' | 'key' | 'key-and-path' | 'all';

export function* readMatches(
  call: JsonCall,
  { path, kind }: Target,
  lenience: Lenience,
  visit: Visit,
): Job {
  const { out } = call;
  const document = call.document();
  if (!document.exists) {
    const isNull = lenience === 'all' || (path.isLegacy && lenience !== 'none');
    return isNull ? out.null() : refuse(NO_SUCH_KEY);
  }
  const tree = yield* call.tree(document);
  const nodes = yield* call.select(tree, path.steps);
  const edits = new Edits(tree);
  if (!path.isLegacy) return yield* visitAll(call, { tree, nodes, edits }, kind, visit);
  const [first] = nodes;
  if (first === undefined) {
    return lenience === 'none' || lenience === 'key' ? refuse(noSuchPath(path.full)) : out.null();
  }
  if (!hasKind(tree, first, kind)) {
    refuse(`WRONGTYPE wrong type of path value - expected ${kind} but found ${tree.kind(first)}`);
  }
  yield* visit(tree, first, edits) ?? [];
}

/** `addedDepth` is the greatest depth of the texts that `visit` adds. */
export function* changeMatches(call: JsonCall, target: Target, visit: Visit, addedDepth = 0): Job {
  const { out, meter } = call;
  const document = call.document();
  if (!document.exists) refuse(NO_SUCH_KEY);
  const tree = yield* call.tree(document);
  const nodes = yield* call.select(tree, target.path.steps);
  const edits = new Edits(tree, addedDepth);
  if (target.path.isLegacy) {
    const { mark } = out;
    for (const node of nodes) {
      meter.spend(MATCH_WORK + out.mark - mark);
      if (meter.isDue) yield;
      if (!hasKind(tree, node, target.kind)) continue;
      out.cut(mark);
      yield* visit(tree, node, edits) ?? [];
    }
    if (out.mark === mark) refuse(noMatchOfKind(target));
  } else yield* visitAll(call, { tree, nodes, edits }, target.kind, visit);
  yield* call.apply(document, edits);
}

interface Matches {
  readonly tree: JsonTree;
  readonly nodes: readonly Node[];
  readonly edits: Edits;
}

function* visitAll(
  { out, meter }: JsonCall,
  { tree, nodes, edits }: Matches,
  kind: Target['kind'],
  visit: Visit,
): Job {
  out.array(nodes.length);
  for (const node of nodes) {
    if (hasKind(tree, node, kind)) yield* visit(tree, node, edits) ?? [];
    else out.null();
    meter.spend(MATCH_WORK);
    if (meter.isDue) yield;
  }
}
