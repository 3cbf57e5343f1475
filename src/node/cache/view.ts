import type { SharedFields } from '../common.ts';
import type { RaftStepView } from '../replication/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { LogSpaceView } from '../storage/view.ts';
import type { Cache } from './state.ts';

export interface CacheFields {
  readonly cache: Cache;
}

export type CacheView = CacheFields &
  Pick<SharedFields, 'ports'> &
  Pick<RequestsFields, 'summary'> &
  RaftStepView &
  LogSpaceView;
