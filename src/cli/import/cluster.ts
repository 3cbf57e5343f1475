/**
 * The steps of `kv import apex://…`: check, follow, compare, cut over, reopen and promote
 * (docs/operate/standby.md#move-to-another-cluster).
 */

import { BackupError } from '../../backup/failure.ts';
import { ClusterImporter } from '../../backup/standby/importer.ts';
import { doorOfCluster, protectStandby } from '../../backup/standby/logins.ts';
import { lookoutFor, withImporter } from '../../backup/standby/lookout.ts';
import { type ClusterAccess, ClusterOrigin } from '../../backup/standby/origin.ts';
import { throwOfSource } from '../../backup/standby/source-flags.ts';
import { cutOverFrom, promote, reopen, reopenForced } from '../../backup/standby/switch-over.ts';
import { EXIT } from '../../base/exit.ts';
import { isDenial } from '../../client/access.ts';
import { addressText, parseAddresses } from '../../client/address.ts';
import { httpAddressesIn } from '../../client/http.ts';
import type { Account } from '../../transfer/account.ts';
import { checkCluster } from '../../transfer/cluster-check.ts';
import { ClusterConnection } from '../../transfer/connection.ts';
import { usage } from '../../transfer/failure.ts';
import { Comparison } from '../../transfer/follow/compare.ts';
import { Fence } from '../../transfer/follow/fence.ts';
import type { CopyGuard } from '../../transfer/safety/open-copy.ts';
import { watchOf } from '../../transfer/safety/secured-sources.ts';
import { namesOf } from '../../transfer/switch-over/advice.ts';
import { accessOf, unreadAccessOf } from '../options/access-flags.ts';
import {
  type ClusterFlags,
  compare,
  guardOf,
  openedText,
  reportCheck,
  type Step,
  stepOf,
} from './live.ts';

export const CLUSTER_URL_FORM = 'apex://[USER@]HOST:PORT[,…], or apexs:// for TLS';

export async function fromCluster(url: string, flags: ClusterFlags, account: Account) {
  const step = stepOf(flags, url);
  if (step === null) {
    throw usage(
      'a cluster as the source needs --check, --follow, --compare, --cut-over, --reopen or --promote.',
    );
  }
  const from = await sourceOf(url, flags);
  const [isForced, sparesSuccessor] = [flags.force === true, flags.sparesSuccessor === true];
  const { to } = flags;
  if (step === 'reopen' && isForced) {
    const old = await Fence.open(from.nodes, from.timeoutMs, from.access, from.http).catch(
      throwOfSource,
    );
    // The target's files and password may be out of reach, so they are only named.
    const target = namesOf({ nodes: to, access: unreadAccessOf({ ...flags, tls: flags.toTls }) });
    await reopenForced(old, target, account.progress).finally(() => old.close());
    return EXIT.OK;
  }
  const access = await accessOf({ ...flags, tls: flags.toTls });
  const connection = new ClusterConnection(to, flags.timeout, access);
  const guard = guardOf(flags, access, account.progress);
  let fence: Fence | null = null;
  try {
    await connection.open('--to');
    fence = await Fence.open(to, flags.timeout, access);
    fence.source = namesOf(from);
    const choices = { isForced, sparesSuccessor, acceptsSettings: flags.acceptSettings === true };
    if (step !== 'promote')
      return await runStep(step, { from, fence, connection, guard, ...choices }, account);
    const lookout = withImporter(lookoutFor(from, fence), fence);
    await promote({ lookout, fence, connection, isForced }, account);
    return EXIT.OK;
  } catch (error) {
    // A source that is secured refuses its importer before that has read the change.
    const isRefusedBySource = error instanceof BackupError && isDenial(error.code);
    if (step === 'follow' && isRefusedBySource) {
      await protectStandby(from, { fence: fence!, guard }, account.progress);
    }
    throw error;
  } finally {
    guard.close();
    connection.close();
    await fence?.close();
  }
}

interface Sides {
  readonly from: ClusterAccess;
  readonly fence: Fence;
  readonly connection: ClusterConnection;
  readonly guard: CopyGuard;
  readonly isForced: boolean;
  readonly sparesSuccessor: boolean;
  readonly acceptsSettings: boolean;
}

async function runStep(
  step: Step,
  { from, fence, connection, acceptsSettings, ...choices }: Sides,
  account: Account,
) {
  if (step === 'check') {
    const source = await Fence.open(from.nodes, from.timeoutMs, from.access).catch(throwOfSource);
    const checked = checkCluster({ source, target: fence }, from.timeoutMs, account.progress);
    const logins = watchOf(choices.guard, () => doorOfCluster(from, source));
    return await checked
      .then((obstacles) => reportCheck(obstacles, logins, account))
      .finally(() => source.close());
  }
  const origin = await ClusterOrigin.open(from, account.progress);
  if (step === 'compare') {
    return await compare(
      new Comparison({ origin, fence, connection }, account, from.timeoutMs),
      account.progress,
    );
  }
  connection.close();
  if (step === 'follow') {
    await new ClusterImporter({ origin, fence, connection, ...choices }, account).run();
    account.progress.say(`${fence.name} takes writes now, and follows ${origin.name} no more`);
    return EXIT.OK;
  }
  const old = await origin.fence();
  try {
    if (step === 'reopen') await reopen({ origin, old, fence }, account.progress);
    else {
      await cutOverFrom({ origin, old, fence, acceptsSettings }, account, from.timeoutMs);
      account.progress.say(openedText(origin.name, fence.name));
    }
    return EXIT.OK;
  } finally {
    await old.close();
  }
}

/** Null: it is no URL of a cluster. */
export function partsOfUrl(url: string) {
  const [, secure, user, list] = /^apex(s?):\/\/(?:([^:]+)@)?([^@/]+)\/?$/.exec(url) ?? [];
  const nodes = parseAddresses(list ?? '');
  return typeof nodes === 'string' ? null : { secure, user, nodes };
}

export async function sourceOf(url: string, flags: ClusterFlags): Promise<ClusterAccess> {
  const parts = partsOfUrl(url);
  // The message leaves out the text, which may hold a password.
  if (parts === null) throw usage(`the source must be ${CLUSTER_URL_FORM}.`);
  const { secure, user, nodes } = parts;
  if (flags.insecure || flags.cacertdir)
    throw usage('--insecure and --cacertdir are only for Redis.');
  const { cacert: tlsCa, cert: tlsCert, key: tlsKey, sni: tlsServerName } = flags;
  const own = {
    tls: secure === 's' || flags.tls ? true : undefined,
    tlsCa,
    tlsCert,
    tlsKey,
    tlsServerName,
    user,
  } as const;
  const { APEX_SOURCE_PASSWORD } = process.env;
  if (user !== undefined && !APEX_SOURCE_PASSWORD) {
    throw usage("put the password of the source's user in APEX_SOURCE_PASSWORD.");
  }
  const access = await accessOf(own, { APEX_PASSWORD: APEX_SOURCE_PASSWORD }).catch(throwOfSource);
  const http = flags.http ?? httpAddressesIn({ addresses: nodes.map(addressText) });
  return { nodes, http, access, timeoutMs: flags.timeout };
}
