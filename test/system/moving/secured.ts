/** Keys move from Redis to a cluster and on to another. Each side demands TLS, and has its own users. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { EXIT } from '../../../src/base/exit.ts';
import { TestAuthority } from '../../../src/runtime/testing/certificates.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { output } from '../harness/programs.ts';
import { ask } from '../harness/redis-server.ts';
import { withMaster } from './following.ts';
import { Move } from './move.ts';
import { demandEnd } from './refusals.ts';

/** Its user `admin` has this password, and anonymous clients may do nothing. */
function bootClosed(fixture: Fixture, groups: number, password: string): Promise<Cluster> {
  const file = fixture.write(`${password}.txt`, password);
  const flags = ['--groups', `${groups}`, '--admin-password-file', file];
  return fixture.cluster({ size: 1, tls: 'require', flags });
}

const loginOf = ({ authority }: Cluster, user: string, password: string) => ({
  APEX_TLS: '1',
  APEX_TLS_CA: authority.ca,
  APEX_USER: user,
  APEX_PASSWORD: password,
});

const kv = (cluster: Cluster, [user, password]: [string, string], ...words: string[]) =>
  output([LAUNCHER, 'client', ...words], {
    env: { ...loginOf(cluster, user, password), APEX_NODES: cluster.nodes() },
  });

async function fromRedis(fixture: Fixture, cluster: Cluster): Promise<void> {
  const { folder } = fixture;
  const { ca, cert, key } = await (await TestAuthority.create(join(folder, 'redis-tls'))).server();
  const port = await fixture.port();
  const files = ['--tls-ca-cert-file', ca, '--tls-cert-file', cert, '--tls-key-file', key];
  const flags = ['--tls-port', `${port}`, '--tls-auth-clients', 'no', ...files];
  await withMaster(folder, { flags }, async (redis) => {
    const rights = ['~*', '+@read', '+psync', '+replconf', '+info'];
    await ask(redis, 'ACL', 'SETUSER', 'mover', 'on', '>secret', ...rights);
    await ask(redis, 'SET', 'shop:early', '1');
    const [url, env] = [`rediss://mover:secret@${HOST}:${port}`, loginOf(cluster, 'admin', 'one')];
    demandEnd(await new Move(url, cluster, { env }).try('--follow'), EXIT.UNAVAILABLE, /--cacert/);
    using move = new Move(url, cluster, { env, flags: ['--cacert', ca] });
    await move.follow();
    await ask(redis, 'SET', 'shop:late', '2');
    assert.match(await move.step('--compare'), /compared 2 keys; 0 differ/);
    await move.cutOver();
  });
}

async function fromCluster(source: Cluster, target: Cluster): Promise<void> {
  const admin: [string, string] = ['admin', 'one'];
  await kv(source, admin, 'ACL', 'SETUSER', 'shop', 'on', '>sale', '~shop:*', '+get', '+set');
  const moveAs = (user: string, APEX_SOURCE_PASSWORD: string) =>
    new Move(`apexs://${user}@${source.nodes()}`, target, {
      flags: ['--cacert', source.authority.ca],
      env: { ...loginOf(target, 'admin', 'two'), APEX_SOURCE_PASSWORD },
    });
  demandEnd(await moveAs('shop', 'sale').try('--follow'), EXIT.NOT_AUTHORISED, /backup/);
  for (const scheme of ['apex', 'apexs']) {
    const env = loginOf(target, 'admin', 'two');
    const ran = await new Move(`${scheme}://${source.nodes()}`, target, { env }).try('--compare');
    demandEnd(ran, EXIT.NOT_AUTHORISED, /at the source: .*--cacert/s);
    assert.doesNotMatch(ran.stderr, /--tls-ca/);
  }
  using move = moveAs(...admin);
  await move.follow();
  await kv(source, ['shop', 'sale'], 'SET', 'shop:last', '3');
  assert.match(await move.step('--compare'), /compared 3 keys; 0 differ/);
  // The cut-over compares the source's keys, so it needs the right to read them.
  await kv(source, admin, 'ACL', 'SETUSER', 'mover', 'on', '>van', '+@admin', '+@backup');
  demandEnd(await moveAs('mover', 'van').try('--cut-over'), EXIT.ERROR, /not compared.*NOPERM/);
  await kv(source, admin, 'ACL', 'SETUSER', 'mover', '~*', '+@read', '+select');
  await moveAs('mover', 'van').step('--cut-over');
  assert.equal(await move.ended(), 0, move.said);
  assert.match(await kv(target, ['shop', 'sale'], 'GET', 'shop:last'), /3/);
  // The source's `admin` has replaced the target's.
  assert.match(await kv(target, admin, 'DBSIZE'), /3/);
}

export async function moveSecured(fixture: Fixture): Promise<void> {
  const first = await bootClosed(fixture, 1, 'one');
  await fromRedis(fixture, first);
  await fromCluster(first, await bootClosed(fixture, 2, 'two'));
}
