/**
 * Refuses `--join` on a directory that has formed a cluster of its own (ADR 0006).
 *
 * Only a node that knows no other member is checked, and only an answer from another cluster stops
 * it. So a member with an outdated `--join` restarts, and so does a node whose seeds are down.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { type Failure, failure } from '../../base/errors.ts';
import { addressText } from '../../client/address.ts';
import { decodeIdentity } from '../../core/identity/format.ts';
import { IDENTITY_FILE } from '../../core/identity/state.ts';
import { readRevised } from '../../core/roster/codec.ts';
import { DaemonLog } from '../../runtime/log/log.ts';
import { loadRoster } from '../../runtime/members/saved-roster.ts';
import { inquiriesOf } from '../../runtime/peers/inquiry.ts';
import type { NodeTls } from '../../runtime/tls/node-tls.ts';
import type { ServeFlags } from './flags.ts';
import { endpointsOf } from './node-config.ts';

export const JOIN_REMEDY =
  'To join that cluster without this data, move the directory away and start the node again. ' +
  'To keep this cluster, stop the other node or remove `--join`.';

/** Call it before the ports are open, so that a node which `--join` names does not ask itself. */
export async function joinProblem(
  flags: Pick<ServeFlags, 'id' | 'join' | 'peers'>,
  directory: string,
  tls: NodeTls | null,
): Promise<Failure | null> {
  const cluster = flags.join.length === 0 ? null : clusterOf(directory);
  if (cluster === null) return null;
  const saved = readRevised(loadRoster(directory, DaemonLog.silent())?.record ?? '');
  if ((saved?.record.members ?? flags.peers).some(({ id }) => id !== flags.id)) return null;
  const answers = await Promise.all(flags.join.map(inquiriesOf(flags.id, tls)));
  const clusters = answers.map((answer) => answer?.cluster ?? null);
  const at = clusters.findIndex((other) => other !== null);
  if (at < 0 || clusters.includes(cluster)) return null;
  return failure(
    'WRONG_CLUSTER',
    `${directory} holds a cluster of its own (${cluster}), ` +
      `but --join ${addressText(flags.join[at]!)} leads to another cluster (${clusters[at]})`,
  );
}

/** Whether a node that `--peers` or `--join` names belongs to a cluster. Call it before the ports are open. */
export async function leadsToCluster(flags: ServeFlags, tls: NodeTls | null): Promise<boolean> {
  const others = endpointsOf(flags).filter(({ id }) => id !== flags.id);
  const answers = await Promise.all([...others, ...flags.join].map(inquiriesOf(flags.id, tls)));
  return answers.some((answer) => (answer?.cluster ?? null) !== null);
}

/** The node itself reports an identity that cannot be read. */
function clusterOf(directory: string): string | null {
  const found = attempt(() => decodeIdentity(readFileSync(join(directory, IDENTITY_FILE))));
  return found?.kind === 'identity' ? found.identity.clusterId : null;
}
