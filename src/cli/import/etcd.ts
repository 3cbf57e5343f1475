/** `kv import etcd://…`: a plain copy, and the steps of a live move (docs/migrate/from-etcd.md). */

import { EXIT } from '../../base/exit.ts';
import type { Access } from '../../client/access.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import type { Account } from '../../transfer/account.ts';
import { ClusterConnection } from '../../transfer/connection.ts';
import { checkEtcd } from '../../transfer/etcd/check.ts';
import { type EtcdAccess, EtcdClient } from '../../transfer/etcd/client.ts';
import { EtcdComparison } from '../../transfer/etcd/compare.ts';
import { copyOnce } from '../../transfer/etcd/copy.ts';
import { cutOverFromEtcd } from '../../transfer/etcd/cut-over.ts';
import { EtcdFeed } from '../../transfer/etcd/feed.ts';
import { revisionOf } from '../../transfer/etcd/keys.ts';
import { ETCD_URL_FORM, parseEtcdUrl, withLoginOf } from '../../transfer/etcd/url.ts';
import { usage } from '../../transfer/failure.ts';
import { Fence } from '../../transfer/follow/fence.ts';
import { follow } from '../../transfer/follow/loop.ts';
import { quotaAt } from '../../transfer/quota-advice.ts';
import type { CopyGuard } from '../../transfer/safety/open-copy.ts';
import { etcdDoor, type SourceWatch, watchOf } from '../../transfer/safety/secured-sources.ts';
import { accessOf } from '../options/access-flags.ts';
import {
  compare,
  guardOf,
  type ImportFlags,
  reportCheck,
  reportOpened,
  stepOf,
  untilCutOver,
} from './live.ts';
import { handshakesOf, tlsOptionsOf } from './tls.ts';

export async function fromEtcd(
  text: string,
  flags: ImportFlags,
  account: Account,
): Promise<number> {
  const [step, isForced] = [stepOf(flags, text), flags.force === true];
  if (isForced && step === null)
    throw usage('with etcd as the source, --force is only for --follow and --cut-over.');
  const etcd = etcdAccessOf(text, flags);
  const client = new EtcdClient(etcd);
  let fence: Fence | null = null;
  let guard: CopyGuard | null = null;
  try {
    if (step === 'check' && !flags.isTargetNamed)
      return await reportCheck(await checkEtcd(client, null, account.progress), null, account);
    const access = await accessOf({ ...flags, tls: flags.toTls });
    guard = guardOf(flags, access, account.progress);
    const logins = watchOf(guard, () => etcdDoor(client.name, etcd, handshakesOf(flags, etcd.tls)));
    if (step === 'check') {
      const quota = await quotaAt(flags.to, flags.timeout, access);
      return await reportCheck(await checkEtcd(client, quota, account.progress), logins, account);
    }
    fence = await openTarget(flags, access);
    fence.source = { name: client.name };
    if (step === null) return await copy(client, fence, logins, account.progress);
    if (step === 'compare')
      return await compare(new EtcdComparison(client, fence, account.progress), account.progress);
    if (step === 'follow') {
      const feed = new EtcdFeed(client, fence, isForced, account.progress);
      const sides = { fence, logins };
      return await untilCutOver(
        () => follow(feed, sides.fence, account.progress, logins),
        sides,
        account.progress,
      );
    }
    if (!isForced) await logins.review(false);
    await cutOverFromEtcd(client, fence, isForced, account);
    account.progress.say(
      'note: stop etcd now. A client that only watches or renews a lease would otherwise stay there',
    );
    return reportOpened(client.name, fence, isForced, account.progress);
  } finally {
    client.close();
    guard?.close();
    await fence?.close();
  }
}

function etcdAccessOf(text: string, flags: ImportFlags): EtcdAccess {
  const url = parseEtcdUrl(text);
  // The message leaves out the text, which may hold a password.
  if (url === null) throw usage(`the source must be ${ETCD_URL_FORM}.`);
  if (flags.db !== undefined || flags.match !== '*')
    throw usage('an etcd is copied whole: without --db and --match.');
  if (flags.dryRun || flags.encoding || flags.skipCutTail) {
    throw usage('--dry-run, --encoding and --skip-cut-tail are only for a file. Try --check.');
  }
  const tls = tlsOptionsOf(flags, url.usesTls, 'etcds');
  return { ...withLoginOf(process.env, url), tls, timeoutMs: flags.timeout };
}

export async function openTarget({ to, timeout }: ImportFlags, access: Access): Promise<Fence> {
  const connection = new ClusterConnection(to, timeout, access);
  await connection.open('--to').finally(() => connection.close());
  return await Fence.openFor('etcd', to, timeout, access);
}

async function copy(
  client: EtcdClient,
  fence: Fence,
  logins: SourceWatch,
  progress: Progress,
): Promise<number> {
  const before = await revisionOf(client);
  await logins.admit();
  const { revision, keyCount } = await copyOnce(client, fence, progress);
  progress.say(`copied ${countText(keyCount, 'key')} and all leases, at revision ${revision}`);
  if ((await revisionOf(client).catch(() => revision)) > before) {
    const cause = `${client.name} has changed meanwhile, and ${fence.name} gets no later revision`;
    progress.say(`note: ${cause}. To move an etcd that is in use, run --follow into a new cluster`);
  }
  return EXIT.OK;
}
