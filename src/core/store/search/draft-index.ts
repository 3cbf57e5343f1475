/** One index as a running command reads it: the tree with the command's overlay. */
import { assert } from '../../../base/assert.ts';
import { WORK } from '../../budget.ts';
import { latin1Bytes } from '../../commands/arguments.ts';
import { spanOf } from '../../commands/collections/collection.ts';
import type { Attribute, Definition } from '../../commands/search/definitions/definition.ts';
import {
  type Entries,
  FIRST_UNSTORED,
  type IndexedDocument,
  type IndexReader,
  type NumberEntries,
  type NumberRange,
  type Postings,
  type Source,
  type Terms,
  type Vectors,
} from '../../commands/search/definitions/reader.ts';
import type { StoreState } from '../state.ts';
import type { Draft } from '../transactions/draft.ts';
import {
  AFTER_DOCUMENTS,
  DocumentCell,
  documentIn,
  KIND,
  missingTerm,
  numberTerm,
  tagsStart,
  textTerm,
  u32,
} from './cells.ts';
import { findKey, sourceOf } from './key-source.ts';
import { CellList, DocumentsByKey, TermList } from './lists.ts';
import type { Overlay } from './overlay.ts';

export class DraftIndex implements IndexReader {
  readonly definition: Definition;
  readonly documentCount: number;
  readonly totalLength: number;
  readonly hidden: ReadonlySet<number>;
  readonly unstoredVectors: readonly Vectors[];
  readonly areSizesExact: boolean;
  readonly #state: StoreState;
  readonly #draft: Draft;
  readonly #overlay: Overlay;

  constructor(state: StoreState, draft: Draft, overlay: Overlay) {
    this.#state = state;
    this.#draft = draft;
    this.#overlay = overlay;
    this.definition = overlay.definition;
    this.documentCount = overlay.documentCount;
    this.totalLength = overlay.length;
    this.hidden = overlay.hidden;
    this.unstoredVectors = overlay.vectors;
    this.areSizesExact = overlay.hidden.size === 0;
  }

  all(): Postings {
    return this.#postings(KIND.DOCUMENT);
  }

  byKey(): Entries {
    return new DocumentsByKey(this.#state, this.#overlay);
  }

  tag(attribute: Attribute, tag: string): Postings {
    return this.#postings(textTerm(tagsStart(attribute), tag));
  }

  word(word: string): Postings {
    return this.#postings(textTerm(KIND.WORD, word));
  }

  stem(stem: string): Postings {
    return this.#postings(textTerm(KIND.STEM, stem));
  }

  sound(sound: string): Postings {
    return this.#postings(textTerm(KIND.SOUND, sound));
  }

  missing(attribute: Attribute): Postings {
    return this.#postings(missingTerm(attribute));
  }

  numbers(attribute: Attribute, range: NumberRange, isDescending = false): NumberEntries {
    const { head } = this.#overlay;
    const { min, max, excludesMin, excludesMax } = range;
    const low = head + numberTerm(attribute, min) + (excludesMin ? AFTER_DOCUMENTS : '');
    const high = head + numberTerm(attribute, max) + (excludesMax ? '' : AFTER_DOCUMENTS);
    const keys = { low, high: min <= max ? high : low };
    return new CellList(this.#state, this.#overlay, keys, isDescending);
  }

  words(prefix: string): Terms {
    return new TermList(this.#overlay, KIND.WORD, prefix);
  }

  tags(attribute: Attribute, prefix: string): Terms {
    return new TermList(this.#overlay, tagsStart(attribute), prefix);
  }

  keyOf(document: number): string {
    const { key } = this.document(document);
    this.#overlay.spend(key.length);
    return key;
  }

  document(document: number): IndexedDocument {
    const { head, tree, values } = this.#overlay;
    const key = head + KIND.DOCUMENT + u32(document);
    const value = document < FIRST_UNSTORED ? tree.get(key) : spanOf(latin1Bytes(values.get(key)!));
    assert(value !== null, 'internal', 'an index lists a document that it lacks');
    this.#overlay.spend(WORK.CELL + value.bytes);
    return new DocumentCell(value);
  }

  documentOf(key: string): number | null {
    const { head, tree, documents } = this.#overlay;
    const added = documents.get(key);
    if (added !== undefined) return added;
    const stored = tree.get(head + KIND.NAME + key);
    return stored === null ? null : documentIn(stored);
  }

  source(document: number): Source {
    const draft = this.#draft;
    const key = findKey(draft, this.keyOf(document));
    const source = sourceOf(draft, key, this.definition, 'live');
    assert(source !== null, 'internal', 'an index has a key that its table lacks');
    this.#overlay.spend(WORK.KEY);
    draft.countLookup(key);
    return source;
  }

  #postings(term: string): Postings {
    const low = this.#overlay.head + term;
    return new CellList(this.#state, this.#overlay, { low, high: low + AFTER_DOCUMENTS });
  }
}
