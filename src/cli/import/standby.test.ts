/** Steps of a move that name the wrong side, or lack a login. */
import { expect, test } from 'vitest';
import { type LoneNode, Transcript } from '../../backup/testing/backup-stage.ts';
import { start, TIMEOUT_MS } from '../../backup/testing/standby-stage.ts';
import { ANONYMOUS } from '../../client/access.ts';
import { HOST } from '../../runtime/testing/ports.ts';
import { parseRedisUrl } from '../../transfer/redis/url.ts';
import { fromCluster } from './cluster.ts';
import { type LiveFlags, runStep } from './live.ts';

const addressOf = ({ members }: LoneNode, port: 'port' | 'httpPort') => ({
  host: HOST,
  port: members[0]!.listeners.ports[port],
});

function step(from: LoneNode, to: LoneNode, flags: LiveFlags) {
  const places = { to: [addressOf(to, 'port')], http: [addressOf(from, 'httpPort')] };
  const url = `apex://${HOST}:${addressOf(from, 'port').port}`;
  return fromCluster(url, { ...places, ...flags, timeout: TIMEOUT_MS }, new Transcript());
}

test('a standby is not replaced from Redis, nor promoted while its source refuses the login', async () => {
  const { source, target, follow, miss } = await start(1, 1);
  await source.run('SET kept 1');
  await follow();
  await miss(async () => {});
  const url = parseRedisUrl(`redis://${HOST}:${addressOf(source, 'port').port}`)!;
  const redis = { url, tls: null, timeoutMs: TIMEOUT_MS, password: '' };
  const move = { redis, to: [addressOf(target, 'port')], access: ANONYMOUS, isForced: false };
  await expect(runStep('follow', move, new Transcript())).rejects.toThrow(
    /follows another cluster/,
  );

  await source.run('FOLLOW SEAL 0 moved');
  await expect(step(target, source, { follow: true })).rejects.toThrow(/the cluster is sealed/);

  await source.run('ACL SETUSER ann on >secret ~* +@all', 'ACL SETUSER default off');
  await expect(step(source, target, { promote: true })).rejects.toThrow(/AUTH_REQUIRED.*--force/);
  await step(source, target, { promote: true, force: true });
  expect(await target.run('INCR kept')).toBe(2);
});
