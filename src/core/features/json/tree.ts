/**
 * The structure of a compact text (text.ts), as a table with a row for each value and each name.
 *
 * A *node* is the number of a row. Rows are in the order of the text, so the descendants of a node
 * follow it, and the name of a member is the node before its value. The table is one typed array,
 * so even a document with millions of values gives the garbage collector no work.
 *
 *   {"a":[1,2],"b":3}     node    0   1    2   3   4   5    6
 *                         text    {   "a"  [   1   2   "b"  3
 *                         after   7   2    5   4   5   6    7
 */
import { equalRanges, LOOP_BLOCK_BYTES } from '../../../base/copy.ts';
import { decodeUtf8 } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { Meter } from '../../budget/meter.ts';
import type { Span } from '../../commands/collection.ts';
import { isInteger, NUMBER_WORK } from './numbers.ts';
import {
  CLOSE_ARRAY,
  CLOSE_OBJECT,
  COLON,
  COMMA,
  OPEN_ARRAY,
  OPEN_OBJECT,
  QUOTE,
  skipInString,
  unquoted,
} from './text.ts';

export type Node = number;
export const ROOT: Node = 0;
export const NO_NODE: Node = -1;

/** As JSON.TYPE names them. */
export type Kind = 'null' | 'boolean' | 'integer' | 'number' | 'string' | 'array' | 'object';

/** The columns: where the node's text starts and ends, and the first node that is not inside it. */
const START = 0;
const END = 1;
const AFTER = 2;
const COLUMNS = 3;

const NODE_WORK = 4 * WORK.STEP;

/** Its methods count their own work. It is valid as long as its text is. */
export class JsonTree {
  readonly source: Uint8Array;
  /** How many arrays and objects enclose each other. */
  readonly depth: number;
  readonly meter: Meter;
  readonly #rows: Int32Array;

  constructor(source: Uint8Array, rows: Int32Array, depth: number, meter: Meter) {
    this.source = source;
    this.#rows = rows;
    this.depth = depth;
    this.meter = meter;
  }

  /** The offset of the node's text in `source`. */
  start(node: Node): number {
    return this.#rows[COLUMNS * node + START]!;
  }

  end(node: Node): number {
    return this.#rows[COLUMNS * node + END]!;
  }

  /** The first node after this one and its descendants. */
  after(node: Node): Node {
    return this.#rows[COLUMNS * node + AFTER]!;
  }

  /** The node's compact text. */
  text(node: Node): Span {
    const at = this.start(node);
    return { source: this.source, at, bytes: this.end(node) - at };
  }

  kind(node: Node): Kind {
    switch (this.source[this.start(node)]) {
      case QUOTE:
        return 'string';
      case OPEN_ARRAY:
        return 'array';
      case OPEN_OBJECT:
        return 'object';
      case 0x6e:
        return 'null';
      case 0x74:
      case 0x66:
        return 'boolean';
      default:
        return isInteger(this.text(node)) ? 'integer' : 'number';
    }
  }

  isArray(node: Node): boolean {
    return this.source[this.start(node)] === OPEN_ARRAY;
  }

  isObject(node: Node): boolean {
    return this.source[this.start(node)] === OPEN_OBJECT;
  }

  /** Whether it is an integer or another number. */
  isNumber(node: Node): boolean {
    const first = this.source[this.start(node)]!;
    return first !== QUOTE && first <= 0x39;
  }

  isTrue(node: Node): boolean {
    return this.source[this.start(node)] === 0x74;
  }

  /** The nearest double of a number. */
  double(node: Node): number {
    this.meter.spend(NUMBER_WORK / 2);
    return Number(decodeUtf8(this.source, this.start(node), this.end(node)));
  }

  /** The UTF-8 bytes of a string or a name. */
  content(node: Node): Job<Span> {
    return unquoted(this.text(node), this.meter);
  }

  /** The first element of an array, or the value of an object's first member. Otherwise NO_NODE. */
  first(parent: Node): Node {
    return this.#itemAt(parent, parent + 1);
  }

  /** The element or value after `child`, or NO_NODE. */
  next(parent: Node, child: Node): Node {
    return this.#itemAt(parent, this.after(child));
  }

  /** The name of the member whose value is `child`. */
  name(child: Node): Node {
    return child - 1;
  }

  /** Where an element starts, or the name of a member. */
  itemStart(child: Node): number {
    const start = this.start(child);
    return this.source[start - 1] === COLON ? this.start(this.name(child)) : start;
  }

  /** The number of elements or members. It visits them all. */
  count(parent: Node): number {
    const end = this.after(parent);
    let nodes = 0;
    for (let node = parent + 1; node < end; node = this.after(node)) nodes++;
    this.meter.spend(WORK.STEP * (nodes + 1));
    return this.isObject(parent) ? nodes / 2 : nodes;
  }

  /** The element of an array with this index from 0, or NO_NODE. It visits those before it. */
  element(array: Node, index: number): Node {
    const end = this.after(array);
    let node = array + 1;
    let passed = 0;
    for (; passed < index && node < end; passed++) node = this.after(node);
    this.meter.spend(WORK.STEP * (passed + 1));
    return index >= 0 && node < end ? node : NO_NODE;
  }

  /** The value of the object's member whose name has this compact text, or NO_NODE. */
  member(object: Node, name: Span): Node {
    const end = this.after(object);
    let node = object + 1;
    let work = WORK.STEP;
    for (; node < end; node = this.after(node + 1), work += 2 * WORK.STEP) {
      const start = this.start(node);
      if (this.end(node) - start !== name.bytes) continue;
      work += name.bytes;
      if (equalRanges(this.source, start, name.source, name.at, name.bytes)) break;
    }
    this.meter.spend(work);
    return node < end ? node + 1 : NO_NODE;
  }

  #itemAt(parent: Node, node: Node): Node {
    if (node >= this.after(parent)) return NO_NODE;
    this.meter.spend(NODE_WORK);
    return this.isObject(parent) ? node + 1 : node;
  }
}

/** `text` must be compact, as a stored document is. This does not check it. */
export function* treeOf(text: Span, meter: Meter): Job<JsonTree> {
  const builder = new Builder(text);
  meter.spend(WORK.KEY);
  while (!builder.isDone) {
    meter.spend(builder.readBlock());
    if (meter.isDue) yield;
  }
  return new JsonTree(text.source, builder.rows, builder.deepest, meter);
}

class Builder {
  rows: Int32Array;
  deepest = 0;
  #count = 0;
  #at: number;
  #isInString = false;
  /** The arrays and objects that have not ended yet. */
  readonly #open: Node[] = [];
  readonly #source: Uint8Array;
  readonly #end: number;

  constructor({ source, at, bytes }: Span) {
    this.#source = source;
    this.#at = at;
    this.#end = at + bytes;
    this.rows = new Int32Array(COLUMNS * (4 + Math.min(bytes >>> 3, 1024)));
  }

  get isDone(): boolean {
    return this.#at >= this.#end;
  }

  /** Returns the work that it took. */
  readBlock(): number {
    const source = this.#source;
    const from = this.#at;
    const limit = Math.min(this.#end, from + LOOP_BLOCK_BYTES);
    const before = this.#count;
    let at = this.#isInString ? this.#skipString(from, limit) : from;
    while (at < limit) {
      const byte = source[at]!;
      if (byte === COMMA || byte === COLON) at++;
      else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) this.#close(this.#open.pop()!, ++at);
      else {
        const node = this.#add(at++);
        if (byte === QUOTE) at = this.#skipString(at, limit);
        else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
          this.deepest = Math.max(this.deepest, this.#open.push(node));
        } else {
          while (at < this.#end && !endsWord(source[at]!)) at++;
          this.#close(node, at);
        }
      }
    }
    this.#at = at;
    return 2 * (at - from) + NODE_WORK * (this.#count - before);
  }

  #skipString(from: number, limit: number): number {
    let at = skipInString(this.#source, from, limit);
    this.#isInString = at >= limit;
    if (at < limit) this.#close(this.#count - 1, ++at);
    return at;
  }

  #add(start: number): Node {
    if (COLUMNS * this.#count === this.rows.length) {
      // Each further node takes at least two bytes of the text.
      const more = Math.min(3 * this.#count, 1 + ((this.#end - start) >>> 1));
      const rows = new Int32Array(COLUMNS * (this.#count + more));
      rows.set(this.rows);
      this.rows = rows;
    }
    this.rows[COLUMNS * this.#count + START] = start;
    return this.#count++;
  }

  #close(node: Node, end: number): void {
    this.rows[COLUMNS * node + END] = end;
    this.rows[COLUMNS * node + AFTER] = this.#count;
  }
}

const endsWord = (byte: number): boolean =>
  byte === COMMA || byte === CLOSE_ARRAY || byte === CLOSE_OBJECT;
