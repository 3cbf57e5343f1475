/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { ReaderPort } from '../../ports/reader.ts';
import type { StorageView } from '../storage/view.ts';
import type { Cache } from './state.ts';

interface Owned {
  readonly cache: Cache;
}

/** Fields that later folders own. */
interface Needed {
  readonly direct: { readonly port: ReaderPort | null };
}

export type CacheView = Owned & Needed & StorageView;
