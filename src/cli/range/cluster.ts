/** How `kv index` and `kv range` reach a cluster. */
import type { Command } from 'commander';
import { ApexClient, ApexError } from '../../../clients/js/apex_kv.mjs';
import { isErrorCode } from '../../base/errors.ts';
import { AccessError, clientOptionsOf } from '../../client/access.ts';
import { routesOf } from '../../client/endpoints.ts';
import { accessOf, type ClusterFlags, nodesOption, withAccess } from '../options/access-flags.ts';
import { timeoutOption } from '../options/arguments.ts';

const TIMEOUT_MS = 15_000;

export const withCluster = (command: Command, target = nodesOption()): Command =>
  withAccess(command.addOption(target).addOption(timeoutOption(TIMEOUT_MS)));

/** Each call is retried at other nodes until the timeout. Throws AccessError. */
export async function withClient(flags: ClusterFlags, use: (client: ApexClient) => Promise<void>) {
  const { nodes, timeout: timeoutMs } = flags;
  const { addresses, access } = await routesOf(nodes, await accessOf(flags));
  const client = new ApexClient(addresses, {
    ...clientOptionsOf(access),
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
