import { OPERATION } from '../../types.ts';
import type { Feature } from '../feature.ts';
import { ETCD_AUTH_COMMANDS } from './auth/table.ts';
import { checkEtcd } from './check.ts';
import { ETCD_KEYS } from './holding.ts';
import { etcdShareOf } from './share.ts';
import { beginEtcdWrite, endEtcdEntry } from './write.ts';

export const ETCD_FEATURE: Feature = {
  commands: ETCD_AUTH_COMMANDS,
  holdings: [ETCD_KEYS],
  hooks(state) {
    const share = etcdShareOf(state);
    const { space } = share;
    return {
      settingsSet: () => share.followSettings(),
      loaded: () => share.load(),
      ...((space !== null || share.reserveBytes > 0) && { sideSpace: share }),
      ...(space !== null && { endEntry: () => endEtcdEntry(space) }),
    };
  },
  operation: { code: OPERATION.ETCD, run: beginEtcdWrite },
  check: checkEtcd,
};
