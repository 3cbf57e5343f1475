import type { StorageView } from '../storage/view.ts';
import type { Cache } from './state.ts';

interface Owned {
  readonly cache: Cache;
}

export type CacheView = Owned & StorageView;
