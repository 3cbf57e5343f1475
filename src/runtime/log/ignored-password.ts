/** Warns while a password or `auth enable` does not yet protect the whole cluster. */
import { NEVER } from '../../base/units.ts';
import { SINCE } from '../../core/capabilities.ts';
import type { NodeState } from '../../node/state.ts';

const NOT_STORED =
  'SETTING_IGNORED: this node was given a password and requires it, but the cluster has not stored ' +
  'it, so other nodes may admit everyone. Check that the cluster takes writes';

const ONLY_ETCD =
  `SETTING_IGNORED: below feature level ${SINCE.securedEntrances}, auth enable protects only etcd's API. ` +
  `Upgrade all nodes, then run \`kv config set feature-level ${SINCE.securedEntrances}\``;

/** A cluster that takes writes stores the password well within this time. */
const SEEDING_MS = 5000;

export function passwordWarning({ connections, userWatch, now }: NodeState): string | null {
  const { users } = connections.logins;
  if (!userWatch.isCaughtUp) return null;
  if (users.anonymous?.etcdAuth === 'on') return ONLY_ETCD;
  const isLate = now - (userWatch.foundAt ?? now) > SEEDING_MS && userWatch.seedAt !== NEVER;
  return isLate ? NOT_STORED : null;
}
