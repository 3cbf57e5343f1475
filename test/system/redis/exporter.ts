/** A real redis_exporter scrapes a follower, and shows what that node's clients did. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';

/** Debian's name, and the project's own. */
const PROGRAMS = ['prometheus-redis-exporter', 'redis_exporter'];

const WORK = [
  'FLUSHALL',
  'CLIENT SETNAME noisy',
  'CONFIG SET slowlog-log-slower-than 0',
  'CONFIG RESETSTAT',
  'SET kept v',
  'SET gone v PX 1',
  'GET kept',
  'MGET kept missing absent',
  'STRLEN missing',
  'INCR kept',
];

const EXPECTED = [
  /^redis_up 1$/m,
  /^redis_keyspace_hits_total 2$/m,
  /^redis_keyspace_misses_total 3$/m,
  /^redis_expired_keys_total 1$/m,
  /^redis_commands_total\{cmd="set"\} 2$/m,
  /^redis_commands_duration_seconds_total\{cmd="set"\} \d.*[1-9]/m,
  /^redis_commands_failed_calls_total\{cmd="incr"\} 1$/m,
  /^redis_errors_total\{err="ERR"\} [1-9]/m,
  /^redis_db_keys\{db="db0"\} 1$/m,
  /^redis_slowlog_length [1-9]/m,
  /^redis_slowlog_last_id [1-9]/m,
  /^redis_net_input_bytes_total [1-9]/m,
  /^redis_memory_used_rss_bytes [1-9]/m,
  /^redis_cpu_user_seconds_total \d.*[1-9]/m,
  /^redis_instance_info\{.*run_id="[0-9a-f]{40}"/m,
  /^redis_config_maxclients [1-9]/m,
  /^redis_connected_client.*name="noisy"/m,
];

async function check(port: number, exporterPort: number): Promise<number> {
  const client = connect({ host: HOST, port });
  let page = '';
  const missing = (): RegExp[] => EXPECTED.filter((line) => !line.test(page));
  try {
    for (const line of WORK) await client.call(...line.split(' '));
    await until('the exporter shows every figure', PATIENCE_MS, async () => {
      page = await fetch(`http://${HOST}:${exporterPort}/metrics`).then(
        (response) => response.text(),
        () => '',
      );
      return missing().length === 0;
    }).catch(() => assert.fail(`the exporter lacks ${missing().join(', ')}:\n${page}`));
    await client.call('CONFIG', 'SET', 'slowlog-log-slower-than', '10000');
    await client.call('DEL', 'kept');
  } finally {
    client.close();
  }
  return page.match(/^# TYPE redis_/gm)!.length;
}

export async function exporter(cluster: Cluster, fixture: Fixture): Promise<string> {
  const program = PROGRAMS.find((name) => spawnSync(name, ['-version']).status === 0);
  assert.ok(program, 'redis_exporter is missing. Install the package prometheus-redis-exporter.');
  const leader = await cluster.untilLeader();
  const { port } = cluster.member(cluster.ids.find((id) => id !== leader)!);
  const exporterPort = await fixture.port();
  fixture.start([
    program,
    `-redis.addr=redis://${HOST}:${port}`,
    `-web.listen-address=${HOST}:${exporterPort}`,
    '-export-client-list',
  ]);
  return `${await check(port, exporterPort)} metrics, with hits, errors, commands and clients`;
}
