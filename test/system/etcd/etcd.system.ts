/** etcdctl with a password and with a certificate, at a follower and through a kill of the leader. */
import { until } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { run } from '../harness/programs.ts';
import { demand } from '../harness/verdict.ts';
import { urlsOf } from './sides.ts';

const PATIENCE_MS = 60_000;
const PASSWORD = 'the password of app';

const wordsOf = (text: string): string => text.trim().split(/\s+/).join(' ');

async function useEtcdctl(fixture: Fixture): Promise<void> {
  const site = await fixture.site({ isClosed: true });
  const { cluster } = site;
  const rights = ['--etcd', '--read-write', '/app/'];
  await site.kv(['user', 'add', 'app', ...rights], { env: { APEX_NEW_PASSWORD: PASSWORD } });
  const leader = await cluster.untilLeader();
  const [follower, third] = cluster.others(leader) as [number, number];
  const { cert, key, ca } = await cluster.authority.user('app');
  const at = (...ids: number[]) => [
    ...['--endpoints', urlsOf(cluster, ids), '--cacert', ca],
    ...['--dial-timeout', '30s', '--command-timeout', '30s'],
  ];
  const byPassword = [...at(follower), '--user', `app:${PASSWORD}`];
  const byCertificate = [...at(third), '--cert', cert, '--key', key];
  const expect = async (flags: string[], line: string, wanted: RegExp, input = '') => {
    const { stdout, stderr } = await run(['etcdctl', ...flags, ...line.split(' ')], { input });
    const found = wanted.exec(wordsOf(`${stdout} ${stderr}`));
    demand(found !== null, `etcdctl ${line} gives no ${wanted}, but: ${stdout}${stderr}`);
    return found;
  };

  await expect(byPassword, 'put /app/a 1', /^OK$/);
  await expect(byCertificate, 'put /app/a 2 --prev-kv', /^OK \/app\/a 1$/);
  await expect(byPassword, 'get /app/ --prefix --rev 2', /^\/app\/a 1$/);
  await expect(byPassword, 'txn', /^SUCCESS OK$/, 'value("/app/a") = "2"\n\nput /app/b 3\n\n\n');
  await expect(byCertificate, 'get /other', /permission denied/);
  await expect(at(follower), 'get /app/a', /user name is empty/);
  await expect(
    byCertificate,
    'member list',
    new RegExp(`node-${leader}, ${urlsOf(cluster, [leader])}`),
  );
  await expect(byCertificate, 'lock /app/lock echo held', /^held$/);

  const flags = [...at(leader, follower), '--cert', cert, '--key', key];
  const watcher = fixture.start(['etcdctl', ...flags, 'watch', '/app/c', '--rev', '1']);
  const sees = (events: string) =>
    until(`the watch shows ${events}`, PATIENCE_MS, async () =>
      wordsOf(watcher.output).endsWith(events),
    );
  await expect(byPassword, 'put /app/c 1', /^OK$/);
  await sees('PUT /app/c 1');
  await cluster.end(leader, 'SIGKILL');
  await cluster.untilLeader([follower, third]);
  const [, lease] = await expect(byCertificate, 'lease grant 600', /^lease (\w+) granted/);
  await expect(byPassword, `put /app/c 2 --lease ${lease}`, /^OK$/);
  await expect(byPassword, `lease keep-alive --once ${lease}`, /TTL\(600\)/);
  await expect(byCertificate, `lease revoke ${lease}`, /revoked$/);
  await sees('PUT /app/c 1 PUT /app/c 2 DELETE /app/c');
  await cluster.bringBack(leader);
}

/** The follower cannot finish its start, because it reaches no peer. */
async function writeDuringStart(fixture: Fixture): Promise<void> {
  const cluster = await fixture.cluster({ isProxied: true });
  const [follower] = cluster.others(await cluster.untilLeader()) as [number];
  await cluster.end(follower, 'SIGKILL');
  cluster.isolate(follower, 'both');
  cluster.start(follower);
  await until(
    'the follower runs',
    PATIENCE_MS,
    async () => (await cluster.health(follower)) !== null,
  );
  const put = async (ids: readonly number[]) => {
    const flags = ['--endpoints', cluster.nodes(ids), '--command-timeout', '30s'];
    const { stdout, stderr } = await run([
      'etcdctl',
      ...flags,
      '--dial-timeout',
      '30s',
      'put',
      'k',
      'v',
    ]);
    demand(stdout.trim() === 'OK', `a Put at nodes ${ids} fails: ${stderr}`);
  };
  const waiting = put([follower]);
  for (let count = 0; count < 30; count++) await put(cluster.ids);
  cluster.heal();
  await waiting;
}

systemTest('start: no Put goes to a node that is starting', writeDuringStart, {
  needs: ['etcdctl'],
});

systemTest(
  'etcdctl: keys, logins, a lock, a watch and a lease work through a failover',
  useEtcdctl,
  { needs: ['etcdctl'] },
);
