/** Steps of a move that name the wrong side, or lack a login. */

import { expect, test } from 'vitest';
import { LoneNode, Transcript } from '../../backup/testing/backup-stage.ts';
import { start, TIMEOUT_MS } from '../../backup/testing/standby-stage.ts';
import { ANONYMOUS } from '../../client/access.ts';
import { standbyOf } from '../../operator/standby/own-view.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { parseRedisUrl } from '../../transfer/redis/url.ts';
import { fromCluster } from './cluster.ts';
import { type ClusterFlags, runStep } from './live.ts';

function step(
  from: LoneNode,
  to: LoneNode,
  flags: Partial<ClusterFlags>,
  progress = new Transcript(),
) {
  const places = { to: [to.address()], http: [from.address(1, 'httpPort')] };
  const url = `apex://${from.hostPort}`;
  return fromCluster(url, { ...places, ...flags, timeout: TIMEOUT_MS }, progress.account);
}

test('a standby is not replaced from Redis, nor promoted while its source refuses the login', async () => {
  const { source, target, follow, miss } = await start(1, 1);
  await source.run('SET kept 1');
  await follow();
  await miss(async () => {});
  const url = parseRedisUrl(`redis://${source.hostPort}`)!;
  const redis = { url, tls: null, timeoutMs: TIMEOUT_MS, password: '' };
  const move = {
    redis,
    flags: { to: [target.address()], timeout: TIMEOUT_MS, isTargetNamed: true },
    access: ANONYMOUS,
    handshakes: { tls: null, withoutCertificate: null },
  };
  await expect(runStep('follow', move, new Transcript().account)).rejects.toThrow(
    /follows another cluster/,
  );

  await source.run('FOLLOW SEAL 0 moved');
  await expect(step(target, source, { follow: true })).rejects.toThrow(/is sealed/);

  await source.run('ACL SETUSER ann on >secret ~* +@all', 'ACL SETUSER default off');
  await expect(step(source, target, { promote: true })).rejects.toThrow(/AUTH_REQUIRED.*--force/);
  await step(source, target, { promote: true, force: true });
  expect(await target.run('INCR kept')).toBe(2);
});

test('a promotion asks both kinds of ports, and all steps give one advice for a rebuilt source', async () => {
  const { source, target, follow, miss } = await start(1, 1);
  await follow();
  await miss(async () => {});
  await expect(step(source, target, { promote: true })).rejects.toThrow(
    `\`kv standby switch-over apex://${source.hostPort} --to ${target.hostPort}`,
  );
  await expect(step(source, target, { promote: true, http: [] })).rejects.toThrow(
    `${source.hostPort} still answers on its client port`,
  );

  const rebuilt = await LoneNode.boot();
  const advice = `\`kv standby promote apex://${rebuilt.hostPort} --to ${target.hostPort} --force`;
  for (const name of ['promote', 'cutOver', 'follow']) {
    await expect(step(rebuilt, target, { [name]: true })).rejects.toThrow(advice);
  }
  const http = [source.address(1, 'httpPort')];
  await expect(step(rebuilt, target, { reopen: true, http })).rejects.toThrow(/HTTP ports belong/);
  await expect(target.run('SET a 1')).rejects.toThrow(/READ_ONLY/);
  await step(rebuilt, target, { promote: true, force: true });
  await target.run('SET a 1');
});

test('a reopening of the wrong side fails, and names the command for the right one', async () => {
  const { source, target, follow, ended } = await start(1, 1);
  await follow();
  await step(source, target, { cutOver: true });
  await ended();
  const advice = `\`kv standby reopen apex://${source.hostPort} --to ${target.hostPort} --force\``;
  for (const flags of [
    { follow: true },
    { reopen: true },
    { reopen: true, force: true },
  ] as const) {
    await expect(step(target, source, flags)).rejects.toThrow(advice);
  }
  await step(source, target, { reopen: true, force: true });
  await source.run('SET a 1');
  expect(await step(source, target, { reopen: true, force: true })).toBe(0);
});

test.each([{ cutOver: true }, { promote: true, force: true }] as const)(
  'after %o, `kv import` closes an empty cluster again, and `kv standby` only with force',
  async (flags) => {
    const { source, target, follow, ended } = await start(1, 1);
    await follow();
    await Promise.all([step(source, target, flags), ended()]);
    await expect(step(source, target, { follow: true, sparesSuccessor: true })).rejects.toThrow(
      /has taken over from/,
    );
    await target.run('SET a 1');
    const forced = { follow: true, force: true, sparesSuccessor: true } as const;
    await expect(step(source, target, forced)).rejects.toThrow(/has taken over from/);

    await target.run('FLUSHALL');
    for (const again of [{ follow: true } as const, forced]) {
      const progress = new Transcript();
      const running = step(source, target, again, progress);
      await Promise.race([running, progress.untilSaid(/^caught up/)]);
      expect(progress.lines.join()).toContain('had taken over');
      await Promise.all([step(source, target, flags), running]);
    }
  },
);

test('following into a former source advises going back, which saves its writes', async () => {
  const [old, active] = [await LoneNode.boot(), await LoneNode.boot()];
  await old.run('SET a 1');
  await expect(step(active, old, { follow: true })).rejects.toThrow(
    `\`kv standby go-back apex://${active.hostPort} --to ${old.hostPort} --save FILE`,
  );
});

test('a wrong address does not promote a standby whose importer reaches the source', async () => {
  const { source, target, sides, follow, ended } = await start(1, 1);
  await follow();
  const view = () => standbyOf(target.members[0]!.daemon.node.state)!;
  await until(() => view().lagMs !== null);
  const gone = await LoneNode.boot();
  const [url, http] = [`apex://${gone.hostPort}`, [gone.address(1, 'httpPort')]];
  await gone.client.close();
  await gone.stop();
  const flags = {
    to: [target.address()],
    http,
    promote: true,
    timeout: TIMEOUT_MS,
  } as const;
  await expect(fromCluster(url, flags, new Transcript().account)).rejects.toThrow(/still reaches/);

  await Promise.all([source.client.close(), sides.old.close()]);
  await source.stop();
  await until(() => !view().isSourceUp);
  await Promise.all([fromCluster(url, flags, new Transcript().account), ended()]);
  await target.run('SET a 1');
});
