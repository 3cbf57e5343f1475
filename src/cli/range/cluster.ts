/** How `kv index` and `kv range` reach a cluster. */
import type { Command } from 'commander';
import { ApexClient, ApexError } from '../../../clients/js/apex_kv.mjs';
import { isErrorCode } from '../../base/errors.ts';
import { AccessError, clientOptionsOf } from '../../client/access.ts';
import type { Address } from '../../client/address.ts';
import { allEndpointsOf } from '../../client/endpoints.ts';
import { type AccessFlags, accessOf, nodesOption, withAccess } from '../options/access-flags.ts';
import { timeoutOption } from '../options/arguments.ts';

const TIMEOUT_MS = 15_000;

export interface ClusterFlags extends AccessFlags {
  readonly nodes: readonly Address[];
  readonly timeout: number;
}

export const withCluster = (command: Command): Command =>
  withAccess(command.addOption(nodesOption()).addOption(timeoutOption(TIMEOUT_MS)));

/** Each call is retried at other nodes until the timeout. Throws AccessError. */
export async function withClient(flags: ClusterFlags, use: (client: ApexClient) => Promise<void>) {
  const { nodes, timeout: timeoutMs } = flags;
  const { tls, login } = await accessOf(flags);
  // A lone name may stand for the cluster.
  const isLone = nodes.length === 1;
  const named = tls && isLone ? { ...tls, serverName: tls.serverName ?? nodes[0]!.host } : tls;
  const client = new ApexClient(isLone ? await allEndpointsOf(nodes) : nodes, {
    ...clientOptionsOf({ tls: named, login }),
    timeoutMs,
    redirects: false,
  });
  try {
    await use(client);
  } catch (error) {
    if (!(error instanceof ApexError)) throw error;
    throw new AccessError(isErrorCode(error.code) ? error.code : 'UNAVAILABLE', error.detail);
  } finally {
    await client.close();
  }
}
