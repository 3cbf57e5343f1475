/** Open targets in the states that test/system/secured does not reach. Our own node plays etcd. */
import { expect, test } from 'vitest';
import { RestoreLogin } from '../../backup/restore/login.ts';
import { LoneNode, Transcript } from '../../backup/testing/backup-stage.ts';
import { allOfEtcd, putEtcd, TIMEOUT_MS } from '../../backup/testing/standby-stage.ts';
import { EXIT } from '../../base/exit.ts';
import { ANONYMOUS } from '../../client/access.ts';
import { fromEtcd } from './etcd.ts';

async function start() {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot()];
  await putEtcd(source, '/secret');
  const progress = new Transcript();
  const flags = { to: [target.address()], isTargetNamed: true, match: '*', timeout: TIMEOUT_MS };
  return {
    target,
    progress,
    secure: () => source.run('ACL SETUSER default >tulip'),
    run: (login: string, more: object = {}) =>
      fromEtcd(`etcd://${login}${source.hostPort}`, { ...flags, ...more }, progress.account),
  };
}

const refusal = { exit: EXIT.PRECONDITION_FAILED, message: expect.stringMatching(/needs a login/) };

test('a target that has other keys is left open and gets no copy, unless the flag accepts that', async () => {
  const { target, secure, run } = await start();
  await secure();
  await target.run('SET job 1', 'ACL SETUSER ops on >crocus ~* +@all');
  await expect(run('default:tulip@')).rejects.toMatchObject(refusal);
  expect((await allOfEtcd(target)).kvs).toBeUndefined();
  expect(await run('default:tulip@', { allowOpenCopy: true })).toBe(EXIT.OK);
  expect((await allOfEtcd(target)).kvs).toHaveLength(1);
});

test('a target that serves its other API loses the copy of a source that is secured later', async () => {
  const { target, progress, secure, run } = await start();
  await target.run('SET job 1');
  const ended = expect(run('', { follow: true })).rejects.toMatchObject(refusal);
  await progress.untilSaid(/caught up/);
  await secure();
  await ended;
  expect((await allOfEtcd(target)).kvs).toBeUndefined();
  expect(await target.run('SET job 2', 'DBSIZE')).toBe(1);
});

test('the next importer closes a copy that an earlier one has left open, and names its admin', async () => {
  const { target, progress, secure, run } = await start();
  await target.run('ACL SETUSER ops on >crocus ~* +@all');
  await secure();
  const first = expect(
    run('default:tulip@', { follow: true, allowOpenCopy: true }),
  ).rejects.toThrow();
  await progress.untilSaid(/caught up/);
  await expect(run('', { follow: true })).rejects.toThrow(/the login of an admin \(ops\)/);
  await expect(target.run('DBSIZE')).rejects.toMatchObject({ code: 'AUTH_REQUIRED' });
  await first;
});

test('a restore refuses an open target if only certificates have protected its keys', async () => {
  const [source, node, { account }] = [
    await LoneNode.boot(),
    await LoneNode.boot(),
    new Transcript(),
  ];
  const job = {
    plan: await source.backUp(),
    target: node.asTarget(),
    account,
    isDryRun: false,
  };
  const reached = { nodes: [node.address()], access: ANONYMOUS, timeoutMs: TIMEOUT_MS };
  const demand = (setsUsers: boolean, allowsOpen = false) => {
    const login = new RestoreLogin(reached, allowsOpen, account.progress);
    return login.demandClosed(job, setsUsers).finally(() => login.close());
  };
  await demand(true);
  Object.assign(job.plan.archive.fulls[0]!.manifest, { needsCertificate: true });
  for (const setsUsers of [true, false])
    await expect(demand(setsUsers)).rejects.toThrow(/needs a certificate/);
  await demand(true, true);
});
