/** The commands on the arrays of a document. */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { refuse } from '../../budget/refusal.ts';
import { rankRange } from '../../commands/cells/words.ts';
import { type JsonCall, jsonCommand } from './call.ts';
import { areEqual } from './compare.ts';
import { changeMatches, readMatches, type Target, type Visit } from './matches.ts';
import type { Parsed } from './parse.ts';
import { COMMA, TextBuffer } from './text.ts';
import { NO_NODE, ROOT, treeOf } from './tree.ts';

const arraysAt = (call: JsonCall): Target => ({ path: call.path(2), kind: 'array' });

/** Reads the words from `first` on as elements, and separates them with commas. */
function* readElements(call: JsonCall, first: number): Job<Parsed> {
  if (first === call.args.count - 1) return yield* call.value(first);
  const output = new TextBuffer(0, call.meter);
  let depth = 0;
  for (let word = first; word < call.args.count; word++) {
    const value = yield* call.value(word);
    if (word > first) output.byte(COMMA);
    output.add(value.text);
    depth = Math.max(depth, value.depth);
    if (call.meter.isDue) yield;
  }
  return { text: output.span, depth };
}

/** Without an index, it appends. */
function* addElements(call: JsonCall, first: number, index: number | null): Job {
  const target = arraysAt(call);
  const { text, depth } = yield* readElements(call, first);
  const add: Visit = (tree, array, edits) => {
    const count = tree.count(array);
    const place = index === null ? count : index < 0 ? count + index : index;
    if (place < 0 || place > count) refuse('ERR index out of bounds');
    if (place === count) edits.append(array, text);
    else edits.insert(tree.element(array, place), text);
    call.out.integer(count + call.args.count - first);
  };
  yield* changeMatches(call, target, add, depth);
}

export const arrappend = jsonCommand((call) => addElements(call, 3, null));
export const arrinsert = jsonCommand((call) => addElements(call, 4, call.integer(3)));

export const arrlen = jsonCommand((call) => {
  call.allowWords(3);
  return readMatches(call, arraysAt(call), 'key', (tree, array) => {
    call.out.integer(tree.count(array));
  });
});

/** The search ends before `stop`. A `stop` of 0 is the array's end, and a start beyond it is its last element. */
export const arrindex = jsonCommand(function* (call) {
  const { out, meter } = call;
  call.allowWords(6);
  const target = arraysAt(call);
  const [start, stop] = [call.integer(4), call.integer(5)];
  const sought = { tree: yield* treeOf((yield* call.value(3)).text, meter), node: ROOT };
  yield* readMatches(call, target, 'none', function* (tree, array) {
    const count = tree.count(array);
    const end = stop > 0 ? Math.min(stop, count) : count + stop;
    const first = call.isAsInRedis ? Math.min(start, count - 1) : start;
    let index = first < 0 ? Math.max(0, count + first) : first;
    for (let node = tree.element(array, index); index < end; node = tree.next(array, node)) {
      if (yield* areEqual({ tree, node }, sought)) return out.integer(index);
      index++;
    }
    out.integer(-1);
  });
});

/** An index beyond an end means that end. */
export const arrpop = jsonCommand((call) => {
  const { out, meter } = call;
  call.allowWords(4);
  const index = call.integer(3, -1);
  return changeMatches(call, arraysAt(call), (tree, array, edits) => {
    const count = tree.count(array);
    const place = index < 0 ? Math.max(0, count + index) : Math.min(index, count - 1);
    const element = tree.element(array, place);
    if (element === NO_NODE) return out.null();
    const text = tree.text(element);
    meter.spend(WORK.CELL + text.bytes);
    edits.remove(element);
    return out.span(text);
  });
});

export const arrtrim = jsonCommand((call) => {
  const [start, stop] = [call.integer(3), call.integer(4)];
  return changeMatches(call, arraysAt(call), (tree, array, edits) => {
    const count = tree.count(array);
    // Unlike in LTRIM, a stop before the start of the array means its first element.
    const last = call.isAsInRedis ? Math.max(stop, -count) : stop;
    const { from, to } = rankRange(start, last, count);
    const remove = (first: number, end: number): void => {
      if (first < end) edits.remove(tree.element(array, first), tree.element(array, end - 1));
    };
    remove(0, from);
    remove(to, count);
    call.out.integer(to - from);
  });
});
