import type { CommonView, SharedFields } from '../common.ts';
import type { RaftStepView } from '../replication/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { LogSpaceView } from '../storage/view.ts';
import type { Cache } from './state.ts';

export interface CacheFields {
  readonly cache: Cache;
}

export type HotKeysView = CacheFields & Pick<SharedFields, 'ports'> & CommonView;

export type CacheView = HotKeysView & Pick<RequestsFields, 'summary'> & RaftStepView & LogSpaceView;
