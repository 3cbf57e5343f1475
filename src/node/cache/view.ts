/** The parts of the node's state that this folder may touch. */

import type { ReaderPort } from '../../ports/reader.ts';
import type { StorageView } from '../storage/view.ts';
import type { Cache } from './state.ts';

interface Owned {
  readonly cache: Cache;
}

/** What it needs of folders that it may not import. */
interface Needed {
  readonly direct: { readonly port: ReaderPort | null };
}

export type CacheView = Owned & Needed & StorageView;
