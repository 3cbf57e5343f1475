/** Finds the values of a document that a path matches, in the order of RFC 9535. */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { refuse } from '../../budget/refusal.ts';
import { areEqual, orderOf, type Value } from './compare.ts';
import { MATCHES_MAX, PATH_BYTES_MAX } from './limits.ts';
import type { Comparison, Operand, Operator, Slice, Step, Test } from './path.ts';
import { Pattern } from './pattern.ts';
import { type JsonTree, NO_NODE, type Node, ROOT, treeOf } from './tree.ts';

const TOO_MANY = `ERR the path matches more than ${MATCHES_MAX} values`;
const TEST_WORK = 4 * WORK.CELL;

/**
 * Returns the matches, or refuses. A node may be among them more than once. With `clamps`, an index
 * before an array's start means its first element, as in Redis.
 */
export const select = (tree: JsonTree, steps: readonly Step[], clamps = false): Job<Node[]> =>
  new Selection(tree, clamps).follow(ROOT, steps);

function add(matches: Node[], node: Node): void {
  if (node !== NO_NODE && matches.push(node) > MATCHES_MAX) refuse(TOO_MANY);
}

class Selection {
  readonly #tree: JsonTree;
  readonly #clamps: boolean;
  #literals: Map<Operand, JsonTree> | null = null;
  /** The compiled pattern of each comparison with a literal. */
  #patterns: Map<Comparison, Pattern> | null = null;

  constructor(tree: JsonTree, clamps: boolean) {
    this.#clamps = clamps;
    this.#tree = tree;
  }

  *follow(start: Node, steps: readonly Step[]): Job<Node[]> {
    const tree = this.#tree;
    const { meter } = tree;
    let nodes = [start];
    for (const { isDeep, selectors } of steps) {
      const matches: Node[] = [];
      for (const node of nodes) {
        const end = isDeep ? tree.after(node) : node + 1;
        for (let parent = node; parent < end; parent++) {
          meter.spend(2 * WORK.STEP);
          if (meter.isDue) yield;
          if (tree.after(parent) === parent + 1) continue;
          for (const selector of selectors) {
            meter.spend(WORK.CELL);
            if (selector.kind === 'name') {
              if (tree.isObject(parent)) add(matches, tree.member(parent, selector.name));
            } else if (selector.kind === 'index') {
              if (tree.isArray(parent)) add(matches, this.#element(parent, selector.index));
            } else if (selector.kind === 'slice') {
              if (tree.isArray(parent)) yield* this.#slice(parent, selector, matches);
            } else {
              yield* this.#filter(parent, selector.kind === 'all' ? null : selector.test, matches);
            }
            if (meter.isDue) yield;
          }
        }
      }
      nodes = matches;
      if (nodes.length === 0) break;
    }
    return nodes;
  }

  #element(array: Node, index: number): Node {
    const place = index < 0 ? this.#tree.count(array) + index : index;
    return this.#tree.element(array, this.#clamps ? Math.max(0, place) : place);
  }

  *#slice(array: Node, { from, to, step }: Slice, matches: Node[]): Job {
    if (step === 0) return;
    const tree = this.#tree;
    const count = tree.count(array);
    const least = step > 0 ? 0 : -1;
    const clamp = (index: number) =>
      Math.max(least, Math.min(index < 0 ? count + index : index, count + least));
    const first = clamp(from ?? (step > 0 ? 0 : count));
    const end = clamp(to ?? (step > 0 ? count : -count - 1));
    const [low, high] = step > 0 ? [first, end - 1] : [end + 1, first];
    const found: Node[] = [];
    let child = tree.element(array, low);
    for (let index = low; index <= high; index++, child = tree.next(array, child)) {
      if ((index - first) % step === 0) add(found, child);
      if (tree.meter.isDue) yield;
    }
    for (const node of step > 0 ? found : found.reverse()) add(matches, node);
  }

  /** Adds the children of `parent` that pass the test, or all of them without one. */
  *#filter(parent: Node, test: Test | null, matches: Node[]): Job {
    const tree = this.#tree;
    for (let child = tree.first(parent); child !== NO_NODE; child = tree.next(parent, child)) {
      if (test === null || (yield* this.#passes(child, test))) add(matches, child);
      if (tree.meter.isDue) yield;
    }
  }

  *#passes(node: Node, test: Test): Job<boolean> {
    const { meter } = this.#tree;
    meter.spend(TEST_WORK);
    if (meter.isDue) yield;
    switch (test.kind) {
      case 'any':
      case 'every': {
        const decisive = test.kind === 'any';
        for (const part of test.tests) {
          if ((yield* this.#passes(node, part)) === decisive) return decisive;
        }
        return !decisive;
      }
      case 'not':
        return !(yield* this.#passes(node, test.test));
      case 'exists':
        return (yield* this.#operand(node, test.operand)).nodes.length > 0;
      case 'compare':
        return (yield* this.#holdsForAny(node, test)) !== (test.operator === '!=');
    }
  }

  *#operand(current: Node, operand: Operand): Job<{ tree: JsonTree; nodes: Node[] }> {
    if (operand.kind !== 'literal') {
      const start = operand.kind === 'root' ? ROOT : current;
      return { tree: this.#tree, nodes: yield* this.follow(start, operand.steps) };
    }
    this.#literals ??= new Map();
    const tree = this.#literals.get(operand) ?? (yield* treeOf(operand.text, this.#tree.meter));
    this.#literals.set(operand, tree);
    return { tree, nodes: [ROOT] };
  }

  /** Whether a match of the left side and one of the right side compare so. `!=` is tested as `==`. */
  *#holdsForAny(current: Node, test: Comparison): Job<boolean> {
    const { meter } = this.#tree;
    const lefts = yield* this.#operand(current, test.left);
    const rights = yield* this.#operand(current, test.right);
    for (const rightNode of rights.nodes) {
      for (const leftNode of lefts.nodes) {
        const left = { tree: lefts.tree, node: leftNode };
        const right = { tree: rights.tree, node: rightNode };
        meter.spend(2 * TEST_WORK);
        if (meter.isDue) yield;
        const holds =
          test.operator === '=~'
            ? this.#matches(test, left, right)
            : compares(test.operator, left, right);
        if (yield* holds) return true;
      }
    }
    return false;
  }

  *#matches(test: Comparison, left: Value, right: Value): Job<boolean> {
    if (left.tree.kind(left.node) !== 'string' || right.tree.kind(right.node) !== 'string') {
      return false;
    }
    const { meter } = this.#tree;
    this.#patterns ??= new Map();
    let pattern = this.#patterns.get(test);
    if (pattern === undefined) {
      const source = yield* right.tree.content(right.node);
      if (source.bytes > PATH_BYTES_MAX) {
        refuse(`ERR the regular expression is longer than ${PATH_BYTES_MAX} bytes`);
      }
      pattern = new Pattern(source, meter);
      if (test.right.kind === 'literal') this.#patterns.set(test, pattern);
    }
    return yield* pattern.occursIn(yield* left.tree.content(left.node));
  }
}

/** Numbers and strings have an order. Other values are only equal or not. */
function* compares(operator: Operator, left: Value, right: Value): Job<boolean> {
  const order = yield* orderOf(left, right);
  if (operator === '<') return order !== null && order < 0;
  if (operator === '>') return order !== null && order > 0;
  if (order === null) return yield* areEqual(left, right);
  return order === 0 || (operator === '<=' && order < 0) || (operator === '>=' && order > 0);
}
