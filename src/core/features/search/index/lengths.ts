/**
 * This node's copy of the lengths that scores depend on, for the stored documents of one index.
 *
 * A broad search needs the length of every match, and finding one in the tree costs several times as
 * much as the rest of its score. The copy fills as searches ask, and is in no snapshot. Filling it counts
 * no work, because replicas have different parts of it.
 */

import { grownInt32 } from '../../../engine/grown.ts';
import type { StoreState } from '../../../engine/state.ts';
import type { Definition } from '../definitions/definition.ts';
import type { Length } from '../definitions/reader.ts';
import { DocumentCell, headOf, KIND, u32 } from './cells.ts';
import type { IndexTree } from './index-tree.ts';

export class Lengths {
  /** Each document has two places, for its length and its highest frequency. They hold the value plus 1, or 0. */
  #known = new Int32Array(0);
  readonly #state: StoreState;
  readonly #start: string;

  constructor(state: StoreState, definition: Definition) {
    this.#state = state;
    this.#start = headOf(definition) + KIND.DOCUMENT;
  }

  /** `tree` is a cursor that only this method moves. The document must be stored. */
  of(document: number, kind: Length, tree: IndexTree): number {
    const at = 2 * document;
    if (at >= this.#known.length) this.#known = grownInt32(this.#known, 2 * (at + 2));
    if (this.#known[at] === 0) this.#load(document, tree);
    return (this.#known[kind === 'length' ? at : at + 1]! - 1) >>> 0;
  }

  /** Call it when the document's cell changes, even if that may be undone. */
  forget(document: number): void {
    if (2 * document < this.#known.length) this.#known[2 * document] = 0;
  }

  #load(document: number, tree: IndexTree): void {
    this.#state.budget.exempt(() => {
      const { length, frequencyMax } = new DocumentCell(tree.get(this.#start + u32(document))!);
      this.#known[2 * document] = length + 1;
      this.#known[2 * document + 1] = frequencyMax + 1;
    });
  }
}
