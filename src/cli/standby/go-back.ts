/** `kv standby go-back`: connects to both clusters, at their client and their HTTP ports. */

import { adviseLogin, doorOfCluster } from '../../backup/standby/logins.ts';
import { type ClusterAccess, ClusterOrigin } from '../../backup/standby/origin.ts';
import { makeStandby, type Site } from '../../backup/standby/way-back.ts';
import { EXIT } from '../../base/exit.ts';
import { type Address, addressText } from '../../client/address.ts';
import { httpAddressesIn } from '../../client/http.ts';
import type { Account } from '../../transfer/account.ts';
import { ClusterConnection } from '../../transfer/connection.ts';
import { CopyGuard } from '../../transfer/safety/open-copy.ts';
import { commandText } from '../../transfer/switch-over/advice.ts';
import { sourceOf } from '../import/cluster.ts';
import type { ClusterFlags } from '../import/live.ts';
import { accessOf } from '../options/access-flags.ts';
import { confirmMoved } from './confirmation.ts';

export interface GoBackFlags extends ClusterFlags {
  readonly save: string;
  readonly clientsMoved?: boolean;
  readonly toHttp?: readonly Address[];
}

export async function runGoBack(url: string, flags: GoBackFlags, account: Account) {
  const { to: nodes, timeout: timeoutMs, save: path } = flags;
  const from = await sourceOf(url, flags);
  const access = await accessOf({ ...flags, tls: flags.toTls });
  const http = flags.toHttp ?? httpAddressesIn({ addresses: nodes.map(addressText) });
  const connection = new ClusterConnection(nodes, timeoutMs, access);
  const guard = new CopyGuard({ nodes, access, timeoutMs }, false, account.progress);
  const sites: Site[] = [];
  const reach = async (cluster: ClusterAccess): Promise<Site> => {
    const origin = await ClusterOrigin.open(cluster, account.progress);
    sites.push({ origin, fence: await origin.fence() });
    return sites.at(-1)!;
  };
  try {
    await connection.open('--to');
    connection.close();
    const to = { nodes, http, access, timeoutMs };
    const [active, old] = [await reach(from), await reach(to)];
    old.fence.source = active.origin;
    const confirm = () =>
      confirmMoved({ active: from, old: to }, flags.clientsMoved === true, account.progress);
    const isForced = flags.force === true;
    await makeStandby({ active, old, connection, path, isForced, confirm }, account);
    await adviseLogin(await doorOfCluster(from, active.fence), guard, account.progress);
    account.progress.say(
      `next, run ${commandText('follow', { source: active.origin, target: old.origin })}`,
    );
    return EXIT.OK;
  } finally {
    guard.close();
    connection.close();
    await Promise.all(sites.map(({ fence }) => fence.close()));
  }
}
