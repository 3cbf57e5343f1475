/** Moves whose URL names a replica or a Sentinel. */
import assert from 'node:assert/strict';
import { EXIT } from '../../../src/base/exit.ts';
import { type Address, addressText } from '../../../src/client/address.ts';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { run } from '../harness/programs.ts';
import { ask, PATIENCE_MS, referenceRedis } from '../harness/redis-server.ts';
import { demandEqual } from './contents.ts';
import { untilTold, withServers } from './following.ts';
import { LONE, Move } from './move.ts';
import { demandEnd } from './refusals.ts';

const IN_DATABASE_3 = "redis.call('SELECT', 3) return redis.call('INCR', 'count')";

interface Servers {
  readonly master: Address;
  readonly replica: Address;
  readonly cluster: Cluster;
}

/** The master has selected database 3 before the snapshot, and does not select it again. */
async function fromReplica({ master, replica, cluster }: Servers): Promise<void> {
  await ask(master, 'EVAL', IN_DATABASE_3, '0');
  await untilTold(replica, ['INFO'], /^db3:/m);
  using move = new Move(replica, cluster);
  await move.follow();
  await ask(master, 'EVAL', IN_DATABASE_3, '0');
  await move.cutOver();
  assert.equal(await demandEqual([master], cluster.address(1)), 1);
  for (const server of [master, replica]) assert.match(await ask(server, 'INFO'), /sync_full:1\r/);
}

/** A plain import reads the master of a replica that is cut off, and refuses if it cannot. */
async function fromCutOff({ master, replica, cluster }: Servers): Promise<void> {
  const url = `redis://${addressText(replica)}`;
  const copy = () => run([LAUNCHER, 'import', url, '--to', cluster.nodes(), '--match', 'late']);
  const allow = (...rules: string[]) => ask(master, 'ACL', 'SETUSER', 'default', ...rules);
  await allow('-psync', '-sync');
  await ask(master, 'CLIENT', 'KILL', 'TYPE', 'replica');
  await ask(master, 'SET', 'late', '1');
  await untilTold(replica, ['INFO'], /master_link_status:down/);
  demandEnd(await copy(), EXIT.OK, /copied 1 key/);
  await allow('-info');
  demandEnd(await copy(), EXIT.UNAVAILABLE, /link to its master is down/);
  await allow('+@all');
  await ask(master, 'DEL', 'late');
  await untilTold(replica, ['INFO'], /master_link_status:up/);
}

async function fromSentinel(sentinel: Address, { master, replica, cluster }: Servers) {
  const url = `redis://${addressText(sentinel)}`;
  const copy = (from: string, env = {}) =>
    run([LAUNCHER, 'import', from, '--to', cluster.nodes(), '--match', 'c*'], { env });
  demandEnd(await copy(`${url}#other`), EXIT.USAGE, /ending the URL with #shop\./);
  demandEnd(await copy(`redis://${addressText(master)}#shop`), EXIT.USAGE, /is no Sentinel/);
  using move = new Move(url, cluster);
  assert.match(await move.step('--check'), new RegExp(`^server .*:${master.port},`, 'm'));
  await move.follow();
  await untilTold(sentinel, ['SENTINEL', 'FAILOVER', 'shop'], /^OK/);
  await untilTold(sentinel, ['INFO'], new RegExp(`address=${addressText(replica)}`));
  assert.equal(await ask(replica, 'SET', 'after', '1'), 'OK');
  // The Sentinel would do this itself, some seconds later.
  await ask(master, 'REPLICAOF', replica.host, `${replica.port}`);
  await move.cutOver();
  assert.equal(await demandEqual([replica], cluster.address(1)), 2);
  await ask(sentinel, 'ACL', 'SETUSER', 'default', '>secret');
  demandEnd(await copy(`${url}#shop`), EXIT.NOT_AUTHORISED, /APEX_SENTINEL_PASSWORD/);
  demandEnd(await copy(url, { APEX_SENTINEL_PASSWORD: 'secret' }), EXIT.OK, /copied 1 key/);
}

async function startSentinel(fixture: Fixture, master: Address): Promise<Address> {
  const address = { host: HOST, port: await fixture.port() };
  const monitor = `sentinel monitor shop ${master.host} ${master.port} 1`;
  const file = fixture.write('sentinel.conf', `bind ${HOST}\nport ${address.port}\n${monitor}\n`);
  fixture.start([referenceRedis(), file, '--sentinel']);
  await until('the Sentinel listens', PATIENCE_MS, () =>
    ask(address, 'PING').then(Boolean, () => false),
  );
  return address;
}

export const topologies = (fixture: Fixture): Promise<void> =>
  withServers(fixture.folder, [[], []], async ([master, replica]) => {
    const cluster = await fixture.cluster(LONE);
    const servers = { master: master!, replica: replica!, cluster };
    await ask(replica!, 'REPLICAOF', master!.host, `${master!.port}`);
    await untilTold(replica!, ['INFO'], /master_link_status:up/);
    await fromReplica(servers);
    await fromCutOff(servers);
    await ask(cluster.address(1), 'FLUSHALL');
    await fromSentinel(await startSentinel(fixture, master!), servers);
  });
