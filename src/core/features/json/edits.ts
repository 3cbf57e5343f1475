/**
 * The changes of one command to a document. They name places in the old text, and take effect together.
 *
 * 1. A change inside a value that is replaced or removed has no effect.
 * 2. Of several changes at one place, only the first has an effect. So a value that a path matches
 *    twice changes once.
 */
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { refuse } from '../../budget/refusal.ts';
import { EMPTY, type Span } from '../../commands/collection.ts';
import { bytesMaxOf, DEPTH_MAX, EDITS_MAX, TOO_DEEP, tooLarge } from './limits.ts';
import { COMMA, OPEN_ARRAY, OPEN_OBJECT, TextBuffer } from './text.ts';
import { type JsonTree, type Node, ROOT, treeOf } from './tree.ts';

/** The bytes [from, to) give way to `text`. The kind says what happens to the commas around it. */
interface Edit {
  readonly kind: 'replace' | 'remove' | 'insert' | 'append';
  readonly from: number;
  readonly to: number;
  readonly text: Span;
}

const TOO_MANY = `ERR the command changes more than ${EDITS_MAX} places of the document`;
/** The added texts may have the size of so many documents. That bounds the memory of those that rule 1 would drop. */
const ADDED_DOCUMENTS_MAX = 4;
const EDIT_WORK = WORK.KEY / 2;

export class Edits {
  /** After `result`: how many changes had an effect. */
  applied = 0;
  readonly #tree: JsonTree;
  readonly #addedDepth: number;
  readonly #edits: Edit[] = [];
  #addedBytes = 0;

  /** `addedDepth` is the greatest depth of the texts that will be added. */
  constructor(tree: JsonTree, addedDepth = 0) {
    this.#tree = tree;
    this.#addedDepth = addedDepth;
  }

  get isEmpty(): boolean {
    return this.#edits.length === 0;
  }

  replace(node: Node, text: Span): void {
    this.#add('replace', this.#tree.start(node), this.#tree.end(node), text);
  }

  /** Removes the elements or members from `first` through `last`. */
  remove(first: Node, last = first): void {
    this.#add('remove', this.#tree.itemStart(first), this.#tree.end(last), EMPTY);
  }

  /** Puts elements, which commas separate, before another. */
  insert(before: Node, items: Span): void {
    const at = this.#tree.start(before);
    this.#add('insert', at, at, items);
  }

  /** Puts elements or members, which commas separate, at the end of an array or object. */
  append(parent: Node, items: Span): void {
    const at = this.#tree.end(parent) - 1;
    this.#add('append', at, at, items);
  }

  /** Puts the text of a string, without its quotes, at the end of another. */
  extend(string: Node, inside: Span): void {
    const at = this.#tree.end(string) - 1;
    this.#add('replace', at, at, inside);
  }

  /** Returns the new text. One that exceeds a limit is refused. */
  *result(): Job<Span> {
    const tree = this.#tree;
    const { source, meter } = tree;
    const expectedBytes = tree.text(ROOT).bytes + this.#addedBytes + this.#edits.length;
    const output = new TextBuffer(expectedBytes, meter);
    let copied = tree.start(ROOT);
    let previous = -1;
    meter.spend(WORK.KEY + EDIT_WORK * this.#edits.length);
    for (const { kind, from, to, text } of this.#edits.sort(
      (one, other) => one.from - other.from,
    )) {
      if (from < copied || from === previous) continue;
      meter.spend(EDIT_WORK + from - copied + text.bytes);
      output.copy(source, copied, from);
      previous = from;
      copied = to;
      this.applied++;
      if (kind === 'append' && !endsWithOpening(output)) output.byte(COMMA);
      output.add(text);
      if (kind === 'insert') output.byte(COMMA);
      else if (kind === 'remove' && source[to] === COMMA) copied++;
      else if (kind === 'remove') output.dropComma();
      if (meter.isDue) yield;
    }
    meter.spend(tree.end(ROOT) - copied);
    output.copy(source, copied, tree.end(ROOT));
    const mayBeTooDeep = tree.depth + this.#addedDepth > DEPTH_MAX;
    if (mayBeTooDeep && (yield* treeOf(output.span, meter)).depth > DEPTH_MAX) refuse(TOO_DEEP);
    return output.span;
  }

  #add(kind: Edit['kind'], from: number, to: number, text: Span): void {
    if (this.#edits.push({ kind, from, to, text }) > EDITS_MAX) refuse(TOO_MANY);
    this.#addedBytes += text.bytes;
    const bytesMax = bytesMaxOf(this.#tree.meter);
    if (this.#addedBytes > ADDED_DOCUMENTS_MAX * bytesMax) refuse(tooLarge(bytesMax));
    this.#tree.meter.spend(EDIT_WORK);
  }
}

const endsWithOpening = ({ bytes, used }: TextBuffer): boolean =>
  bytes[used - 1] === OPEN_ARRAY || bytes[used - 1] === OPEN_OBJECT;
