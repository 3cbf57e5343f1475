/**
 * An index as a running command sees it: with the request's own writes, and without expired keys.
 * It is the tree with the command's overlay, and keeps the rules of definitions/reader.ts.
 */

import { assert } from '../../../../base/assert.ts';
import { WORK } from '../../../budget/budget.ts';
import { refuse } from '../../../budget/refusal.ts';
import { SINCE } from '../../../capabilities.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import type { StoreState } from '../../../engine/state.ts';
import { Draft } from '../../../engine/transactions/draft.ts';
import type { DraftKey } from '../../../engine/transactions/draft-key.ts';
import {
  type Attribute,
  type Definition,
  FORMAT,
  NAME_BYTES_MAX,
} from '../definitions/definition.ts';
import {
  FIRST_UNSTORED,
  type Length,
  NO_DOCUMENT,
  type NumberEntries,
  type NumberRange,
  type Postings,
  type Source,
  type Vectors,
} from '../definitions/reader.ts';
import { slicedReadOf } from '../moments/sliced-read.ts';
import {
  AFTER_DOCUMENTS,
  type DocumentCell,
  documentIn,
  KIND,
  leftOutTerm,
  missingTerm,
  numberTerm,
  tagsStart,
  textTerm,
  u32,
} from './cells.ts';
import { IndexTree } from './index-tree.ts';
import { findKey, sourceOf } from './key-source.ts';
import type { Lengths } from './lengths.ts';
import { CellList, documentsByKey, termsFrom } from './lists.ts';
import type { Overlay } from './overlay.ts';
import { PackedList } from './packed-list.ts';
import type { SearchIndexes } from './search-indexes.ts';

/** The work of making a draft with its buffer. */
const DRAFT_WORK = 32 * WORK.KEY;
const NO_DOCUMENTS: ReadonlySet<number> = new Set();

export class IndexReader {
  readonly definition: Definition;
  /** These two are exact unless `listsExpired`: the number of documents, and the sum of their lengths. */
  readonly documentCount: number;
  readonly totalLength: number;
  /** The stored documents that the reader leaves out. Their keys have changed or expired. */
  readonly hidden: ReadonlySet<number>;
  /** The documents that have changed since the reader's moment. The node's own copies do not hold for them. */
  readonly changed: ReadonlySet<number>;
  /** The vectors of the documents from FIRST_UNSTORED on, in their order. */
  readonly unstoredVectors: readonly Vectors[];
  /** True if nothing is hidden, which is the usual case. */
  readonly areSizesExact: boolean;
  /** So many of the first attributes can be searched. FT.ALTER is still indexing the others. */
  readonly builtAttributes: number;
  /** So many keys have expired that `hidden` lacks them. A search must ask `hasExpired` for each match. */
  readonly listsExpired: boolean;
  readonly #search: SearchIndexes;
  readonly #state: StoreState;
  readonly #draft: Draft;
  readonly #overlay: Overlay;
  /** The attributes that `whyPartial` has found whole. */
  readonly #whole = new Set<Attribute>();
  /** It stands at the document that was looked up last. */
  #documents: CellList | null = null;
  /** These two are null until a score needs a length. */
  #lengths: Lengths | null = null;
  #lengthsTree: IndexTree | null = null;
  /** It has only the key that was peeked at last. */
  #peeking: Draft | null = null;

  constructor(search: SearchIndexes, draft: Draft, overlay: Overlay) {
    this.#search = search;
    this.#state = draft.store;
    this.changed = slicedReadOf(draft.store)?.changed ?? NO_DOCUMENTS;
    this.#draft = draft;
    this.#overlay = overlay;
    this.definition = overlay.definition;
    this.documentCount = overlay.documentCount;
    this.totalLength = overlay.length;
    this.hidden = overlay.hidden;
    this.unstoredVectors = overlay.vectors;
    this.areSizesExact = overlay.hidden.size === 0;
    this.builtAttributes = overlay.builtAttributes;
    this.listsExpired = overlay.listsExpired;
  }

  /** It refuses an attribute that some documents still lack. */
  demandBuilt({ position, name }: Attribute): void {
    if (position < this.builtAttributes) return;
    refuse(
      `ERR The field '${name}' of the index '${this.definition.name}' is still being built ` +
        `(${Math.floor(100 * this.#overlay.builtShare)} %). Try again when FT.INFO shows that indexing is 0.`,
    );
  }

  /** It refuses an attribute that a partial document lacks. */
  demandWhole(attribute: Attribute, keys: KeySpace): void {
    const error = this.whyPartial(attribute, keys);
    if (error !== null) refuse(error);
  }

  /** Returns the text of that error, or null. A key that the caller may not read is in no result, so it does not count. */
  whyPartial(attribute: Attribute, keys: KeySpace): string | null {
    if (keys.level < SINCE.completeSearches || this.#whole.has(attribute)) return null;
    const list = this.#cells(leftOutTerm(attribute));
    for (let document = list.next(); document !== NO_DOCUMENT; document = list.next()) {
      const key = this.keyOf(document);
      if (!keys.mayRead(key) || (this.listsExpired && this.hasExpired(document))) continue;
      return (
        `ERR The field '${attribute.name}' of the key '${key.slice(0, NAME_BYTES_MAX)}' is too large for the index ` +
        `'${this.definition.name}', so the result could be incomplete. Shorten the field, delete the key, or search other fields.`
      );
    }
    this.#whole.add(attribute);
    return null;
  }

  hasExpired(document: number): boolean {
    this.#overlay.spend(WORK.KEY);
    return document < FIRST_UNSTORED && !findKey(this.#emptyDraft(), this.keyOf(document)).exists;
  }

  all(): CellList {
    return this.#cells(KIND.DOCUMENT);
  }

  /** All documents: first those from FIRST_UNSTORED on, then the others in the order of their keys. */
  byKey(): Generator<number, void> {
    return documentsByKey(this.#state, this.#overlay);
  }

  /** The tag must be normalized. With INDEXEMPTY it may be empty. */
  tag(attribute: Attribute, tag: string): Postings {
    return this.#postings(textTerm(tagsStart(attribute), tag));
  }

  /** The documents that have the folded word in any TEXT attribute. The empty word is for INDEXEMPTY. */
  word(word: string): Postings {
    return this.#postings(textTerm(KIND.WORD, word));
  }

  /** The documents with a word whose `indexedStemOf` this is, in attributes without NOSTEM. */
  stem(stem: string): Postings {
    return this.#postings(textTerm(KIND.STEM, stem));
  }

  /** The documents with a word whose `soundOf` this is, in attributes with PHONETIC. */
  sound(sound: string): Postings {
    return this.#postings(textTerm(KIND.SOUND, sound));
  }

  /** Only an attribute with INDEXMISSING has such documents. */
  missing(attribute: Attribute): Postings {
    return this.#postings(missingTerm(attribute));
  }

  /** For NUMERIC, and for the scores of GEO. */
  numbers(attribute: Attribute, range: NumberRange, isDescending = false): NumberEntries {
    this.demandBuilt(attribute);
    const { head } = this.#overlay;
    const { min, max, excludesMin, excludesMax } = range;
    const low = head + numberTerm(attribute, min) + (excludesMin ? AFTER_DOCUMENTS : '');
    const high = head + numberTerm(attribute, max) + (excludesMax ? '' : AFTER_DOCUMENTS);
    const keys = { low, high: min <= max ? high : low };
    return new CellList(this.#state, this.#overlay, keys, isDescending);
  }

  /** The words of all TEXT attributes that start with the prefix. */
  words(prefix: string): Iterable<string> {
    return termsFrom(this.#overlay, KIND.WORD, prefix);
  }

  tags(attribute: Attribute, prefix: string): Iterable<string> {
    return termsFrom(this.#overlay, tagsStart(attribute), prefix);
  }

  keyOf(document: number): string {
    const { key } = this.document(document);
    this.#overlay.spend(key.length);
    return key;
  }

  /** It costs one search of the tree, or less soon after a lower document. */
  document(document: number): DocumentCell {
    this.#documents ??= this.all();
    const found = this.#documents.seek(document);
    assert(found === document, 'internal', 'an index lists a document that it lacks');
    return this.#documents.content();
  }

  /** The same as that field of `document`, at almost no cost. */
  lengthOf(document: number, kind: Length): number {
    const isChanged = this.changed.size > 0 && this.changed.has(document);
    if (document >= FIRST_UNSTORED || isChanged) return this.document(document)[kind];
    this.#lengths ??= this.#search.lengthsOf(this.definition);
    this.#lengthsTree ??= new IndexTree(this.#state);
    return this.#lengths.of(document, kind, this.#lengthsTree);
  }

  /** Null: the key is no document of this index. */
  documentOf(key: string): number | null {
    const { head, tree, documents } = this.#overlay;
    const added = documents.get(key);
    if (added !== undefined) return added;
    const stored = tree.get(head + KIND.NAME + key);
    return stored === null ? null : documentIn(stored);
  }

  /**
   * The key joins the request's draft, and counts towards its limit on work. A moment would hold a copy of
   * each such key, so there the content is valid only until the next call.
   */
  source(document: number): Source {
    const isShortLived = slicedReadOf(this.#state) !== null && document < FIRST_UNSTORED;
    const draft = isShortLived ? this.#emptyDraft() : this.#draft;
    const key = findKey(draft, this.keyOf(document));
    this.#draft.countLookup(key);
    return this.#sourceOf(draft, key);
  }

  /** The same content, for any number of documents. It is valid until the next call, and is no use of the key. */
  peek(document: number): Source {
    // The request has not changed the key of a stored document, so another draft can read it.
    const draft = document < FIRST_UNSTORED ? this.#emptyDraft() : this.#draft;
    return this.#sourceOf(draft, findKey(draft, this.keyOf(document)));
  }

  #emptyDraft(): Draft {
    if (this.#peeking === null) this.#overlay.spend(DRAFT_WORK);
    else this.#peeking.endLookup();
    this.#peeking ??= new Draft(this.#state.budget);
    this.#peeking.begin(this.#state);
    return this.#peeking;
  }

  #sourceOf(draft: Draft, key: DraftKey): Source {
    const source = sourceOf(draft, key, this.definition, 'live');
    assert(source !== null, 'internal', 'an index has a key that its table lacks');
    this.#overlay.spend(WORK.KEY);
    return source;
  }

  #postings(term: string): Postings {
    const overlay = this.#overlay;
    if (this.definition.format === FORMAT.PLAIN) return this.#cells(term);
    const start = overlay.head + term;
    // No stored block has such a bound.
    const added = { low: start + u32(FIRST_UNSTORED), high: start + u32(NO_DOCUMENT), start };
    const isEmpty = overlay.keys.length === 0;
    return new PackedList(
      overlay,
      term,
      isEmpty ? null : new CellList(this.#state, overlay, added),
    );
  }

  #cells(term: string): CellList {
    const low = this.#overlay.head + term;
    return new CellList(this.#state, this.#overlay, { low, high: low + AFTER_DOCUMENTS });
  }
}
