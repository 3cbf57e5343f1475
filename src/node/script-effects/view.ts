/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { FeedsFields } from '../feeds/view.ts';
import type { HashCheckView } from '../repair/view.ts';
import type { ReplicationFields } from '../replication/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { ScriptEffects } from './state.ts';

export interface EffectsFields {
  readonly effects: ScriptEffects;
}

export type EffectsView = EffectsFields &
  Pick<RequestsFields, 'running'> &
  Pick<ReplicationFields, 'levels'> &
  Pick<FeedsFields, 'feeds'> &
  HashCheckView;
