/** This folder owns no field of the node's state. ../common.ts explains views. */
import type { SharedFields } from '../common.ts';
import type { EntriesFields } from '../entries/view.ts';
import type { HistoryView } from '../feeds/view.ts';
import type { StatusView } from '../metrics/view.ts';
import type { ProposingView } from '../proposals/view.ts';
import type { PubsubFields } from '../pubsub/view.ts';
import type { HashCheckView } from '../repair/view.ts';
import type { WalStepView } from '../replication/view.ts';
import type { RoutingFields } from '../routing/view.ts';
import type { SnapshotsFields } from '../snapshots/view.ts';
import type { WaitersFields } from '../waiters/view.ts';
import type { WatchFields } from '../watch/view.ts';

export type AdminView = Pick<SharedFields, 'cluster' | 'placement'> &
  Pick<EntriesFields, 'entries'> &
  Pick<SnapshotsFields, 'loading'> &
  Pick<PubsubFields, 'pubsub'> &
  Pick<WatchFields, 'watch'> &
  Pick<WaitersFields, 'waiters'> &
  Pick<RoutingFields, 'userWatch'> &
  StatusView &
  WalStepView &
  HistoryView &
  ProposingView &
  HashCheckView;
