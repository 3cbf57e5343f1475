/** One index as a running command reads it: the tree with the command's overlay. */

import { assert } from '../../../../base/assert.ts';
import { WORK } from '../../../budget/budget.ts';
import type { StoreState } from '../../../engine/state.ts';
import type { Draft } from '../../../engine/transactions/draft.ts';
import type { DraftKey } from '../../../engine/transactions/draft-key.ts';
import type { Attribute, Definition } from '../definitions/definition.ts';
import {
  type Entries,
  FIRST_UNSTORED,
  type IndexedDocument,
  type IndexReader,
  type Length,
  type NumberEntries,
  type NumberRange,
  type Postings,
  type Source,
  type Terms,
  type Vectors,
} from '../definitions/reader.ts';
import {
  AFTER_DOCUMENTS,
  documentIn,
  KIND,
  missingTerm,
  numberTerm,
  tagsStart,
  textTerm,
} from './cells.ts';
import { IndexTree } from './index-tree.ts';
import { findKey, sourceOf } from './key-source.ts';
import type { Lengths } from './lengths.ts';
import { CellList, DocumentsByKey, TermList } from './lists.ts';
import type { Overlay } from './overlay.ts';
import type { SearchIndexes } from './search-indexes.ts';

/** The work of making a draft with its buffer. */
const DRAFT_WORK = 32 * WORK.KEY;

export class DraftIndex implements IndexReader {
  readonly definition: Definition;
  readonly documentCount: number;
  readonly totalLength: number;
  readonly hidden: ReadonlySet<number>;
  readonly unstoredVectors: readonly Vectors[];
  readonly areSizesExact: boolean;
  readonly #search: SearchIndexes;
  readonly #state: StoreState;
  readonly #draft: Draft;
  readonly #overlay: Overlay;
  /** It stands at the document that was looked up last. */
  #documents: CellList | null = null;
  /** These two are null until a score needs a length. */
  #lengths: Lengths | null = null;
  #lengthsTree: IndexTree | null = null;
  /** It has only the key that was peeked at last. */
  #peeking: Draft | null = null;

  constructor(search: SearchIndexes, draft: Draft, overlay: Overlay) {
    this.#search = search;
    this.#state = search.state;
    this.#draft = draft;
    this.#overlay = overlay;
    this.definition = overlay.definition;
    this.documentCount = overlay.documentCount;
    this.totalLength = overlay.length;
    this.hidden = overlay.hidden;
    this.unstoredVectors = overlay.vectors;
    this.areSizesExact = overlay.hidden.size === 0;
  }

  all(): CellList {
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
    this.#documents ??= this.all();
    const found = this.#documents.seek(document);
    assert(found === document, 'internal', 'an index lists a document that it lacks');
    return this.#documents.content();
  }

  lengthOf(document: number, kind: Length): number {
    if (document >= FIRST_UNSTORED) return this.document(document)[kind];
    this.#lengths ??= this.#search.lengthsOf(this.definition);
    this.#lengthsTree ??= new IndexTree(this.#state);
    return this.#lengths.of(document, kind, this.#lengthsTree);
  }

  documentOf(key: string): number | null {
    const { head, tree, documents } = this.#overlay;
    const added = documents.get(key);
    if (added !== undefined) return added;
    const stored = tree.get(head + KIND.NAME + key);
    return stored === null ? null : documentIn(stored);
  }

  source(document: number): Source {
    const key = findKey(this.#draft, this.keyOf(document));
    this.#draft.countLookup(key);
    return this.#sourceOf(this.#draft, key);
  }

  /** The request has not changed the key of a stored document, so another draft can read it. */
  peek(document: number): Source {
    const draft = document < FIRST_UNSTORED ? this.#emptyDraft() : this.#draft;
    return this.#sourceOf(draft, findKey(draft, this.keyOf(document)));
  }

  #emptyDraft(): Draft {
    if (this.#peeking === null) this.#overlay.spend(DRAFT_WORK);
    else this.#peeking.endLookup();
    this.#peeking ??= this.#draft.newSibling();
    this.#peeking.begin(this.#state);
    return this.#peeking;
  }

  #sourceOf(draft: Draft, key: DraftKey): Source {
    const source = sourceOf(draft, key, this.definition, 'live');
    assert(source !== null, 'internal', 'an index has a key that its table lacks');
    this.#overlay.spend(WORK.KEY);
    return source;
  }

  #postings(term: string): CellList {
    const low = this.#overlay.head + term;
    return new CellList(this.#state, this.#overlay, { low, high: low + AFTER_DOCUMENTS });
  }
}
