/** The content of a draft's key, for indexing it and for the replies of searches. */

import { latin1Bytes } from '../../../commands/arguments.ts';
import type { ExpiringFields } from '../../../commands/cells/expiring-fields.ts';
import { type Collection, type Span, spanOf, viewOf } from '../../../commands/collection.ts';
import type { Stemmers } from '../../../commands/stemmers.ts';
import type { StoreState } from '../../../engine/state.ts';
import type { Draft } from '../../../engine/transactions/draft.ts';
import type { DraftKey } from '../../../engine/transactions/draft-key.ts';
import { textOf } from '../../json/public.ts';
import { type Definition, KEY_TYPES } from '../definitions/definition.ts';
import type { Source } from '../definitions/reader.ts';
import { slicedReadOf } from '../moments/sliced-read.ts';
import { stemmingOf } from '../text/languages.ts';

/** The tree follows what is `stored`, which includes expired fields. A search sees what is `live`. */
export type View = 'stored' | 'live';

export class KeySource implements Source {
  readonly stemmers: Stemmers;
  readonly seed: string;
  readonly level: number;
  readonly #collection: Collection;
  /** Null: no field is left out. */
  readonly #expiring: ExpiringFields | null;

  constructor(collection: Collection, view: View, store: StoreState) {
    this.stemmers = stemmingOf(store).stemmers!;
    this.seed = store.settings!.tableSeed;
    this.level = store.settings!.featureLevel;
    this.#collection = collection;
    this.#expiring = view === 'live' ? collection.expiring : null;
  }

  json(): Uint8Array {
    return viewOf(textOf(this.#collection));
  }

  field(name: string): Span | null {
    const fields = this.#expiring ?? this.#collection.cells;
    return fields.find(spanOf(latin1Bytes(name))) ? fields.value : null;
  }

  *fields(): Iterable<readonly [Span, Span]> {
    const { cells } = this.#collection;
    for (let has = cells.seek(0); has; has = cells.next()) {
      if (this.#expiring?.isExpired(cells.key) !== true) yield [cells.key, cells.value];
    }
  }
}

/** Null: the key is missing, or has another type than the index's. */
export function sourceOf(draft: Draft, key: DraftKey, { keyType }: Definition, view: View) {
  if (!key.exists || key.type !== KEY_TYPES[keyType]) return null;
  return new KeySource(draft.collections.of(key), view, draft.store);
}

/** Only database 0 has indexes. */
export function findKey(draft: Draft, name: string): DraftKey {
  const key = draft.find(latin1Bytes(name), 0, name.length, 0);
  slicedReadOf(draft.store)?.restore(key, name, draft.logTime);
  return key;
}
