/**
 * The steps of `kv import apex://…`: follow, compare, cut over, reopen and promote
 * (docs/migrate/between-clusters.md).
 */
import { ClusterFollower } from '../../backup/standby/follower.ts';
import { type ClusterAccess, ClusterOrigin } from '../../backup/standby/origin.ts';
import { cutOverFrom, promote, reopen, type Standby } from '../../backup/standby/switch-over.ts';
import { EXIT } from '../../base/exit.ts';
import { isDenial } from '../../client/access.ts';
import { type Address, addressText, parseAddresses } from '../../client/address.ts';
import { httpAddressesIn } from '../../client/http.ts';
import type { Progress } from '../../terminal/progress.ts';
import { ClusterConnection } from '../../transfer/connection.ts';
import { TransferFailure, usage } from '../../transfer/failure.ts';
import { Comparison } from '../../transfer/follow/compare.ts';
import { Fence } from '../../transfer/follow/fence.ts';
import { type AccessFlags, accessOf } from '../options/access-flags.ts';
import { compare, type LiveFlags, OPENED, type Step, stepOf } from './live.ts';
import type { TlsFlags } from './tls.ts';

export const CLUSTER_URL_FORM = 'apex://[USER@]HOST:PORT[,…], or apexs:// for TLS';

export interface ClusterFlags extends TlsFlags, LiveFlags, Omit<AccessFlags, 'tls'> {
  readonly to: readonly Address[];
  readonly nodes?: readonly Address[];
  readonly http?: readonly Address[];
  readonly toTls?: true;
  readonly timeout: number;
}

export async function fromCluster(url: string, flags: ClusterFlags, progress: Progress) {
  const step = stepOf(flags, url);
  if (step === null || step === 'check') {
    throw usage(
      'a cluster as the source needs --follow, --compare, --cut-over, --reopen or --promote.',
    );
  }
  const from = await sourceOf(url, flags);
  const isForced = flags.force === true;
  if (step === 'reopen' && isForced) return await runReopen(from, null, progress);
  const [to, access] = [flags.nodes ?? flags.to, await accessOf({ ...flags, tls: flags.toTls })];
  const connection = new ClusterConnection(to, flags.timeout, access);
  let fence: Fence | null = null;
  try {
    await connection.open('--to');
    fence = await Fence.open(to, flags.timeout, access);
    if (step !== 'promote') return await runStep(step, { from, fence, connection }, progress);
    const isAlive = !isForced && (await answers(from, progress));
    if (isAlive)
      throw usage('the source still answers. Use --cut-over, which loses nothing, or add --force.');
    await promote({ fence, connection, isForced }, progress);
    progress.say(
      'promoted: the cluster takes writes. Keep clients away from the source if it returns',
    );
    return EXIT.OK;
  } finally {
    connection.close();
    await fence?.close();
  }
}

interface Sides {
  readonly from: ClusterAccess;
  readonly fence: Fence;
  readonly connection: ClusterConnection;
}

async function runStep(step: Step, { from, fence, connection }: Sides, progress: Progress) {
  const origin = await ClusterOrigin.open(from, progress);
  if (step === 'compare') {
    return await compare(
      new Comparison({ origin, fence, connection }, progress, from.timeoutMs),
      progress,
    );
  }
  connection.close();
  if (step === 'reopen') return await runReopen(from, { origin, fence }, progress);
  if (step === 'follow') {
    await new ClusterFollower({ origin, fence, connection }, progress).run();
    progress.say('the cluster takes writes now, and follows no more');
    return EXIT.OK;
  }
  const old = await origin.fence();
  await cutOverFrom({ origin, old, fence }, progress, from.timeoutMs).finally(() => old.close());
  progress.say(OPENED);
  return EXIT.OK;
}

async function runReopen(from: ClusterAccess, standby: Standby | null, progress: Progress) {
  const old = await Fence.open(from.nodes, from.timeoutMs, from.access);
  await reopen(old, standby).finally(() => old.close());
  progress.say('the source takes writes again');
  return EXIT.OK;
}

/** Whether each group of the source has a leader. It throws if the source refuses the login. */
async function answers(from: ClusterAccess, progress: Progress): Promise<boolean> {
  const asking = ClusterOrigin.open(from, progress).then((origin) => origin.tips(0));
  return await asking.then(
    () => true,
    ({ code, message }) => {
      if (!isDenial(code)) return false;
      const text = `cannot tell whether the source is gone (${message}). Correct that, or add --force.`;
      throw new TransferFailure(EXIT.NOT_AUTHORISED, text);
    },
  );
}

async function sourceOf(url: string, flags: ClusterFlags): Promise<ClusterAccess> {
  const [, secure, user, list] = /^apex(s?):\/\/(?:([^:]+)@)?([^@/]+)\/?$/.exec(url) ?? [];
  const nodes = parseAddresses(list ?? '');
  // The message leaves out the text, which may hold a password.
  if (typeof nodes === 'string') throw usage(`the source must be ${CLUSTER_URL_FORM}.`);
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
  const access = await accessOf(own, { APEX_PASSWORD: APEX_SOURCE_PASSWORD });
  const http = flags.http ?? httpAddressesIn({ addresses: nodes.map(addressText) });
  return { nodes, http, access, timeoutMs: flags.timeout };
}
