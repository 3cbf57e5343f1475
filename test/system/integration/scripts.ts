import { type Cluster, until } from '../harness/cluster.ts';
import { CURRENT } from '../harness/node-process.ts';
import { connect } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { RELEASES } from './released.ts';
import { untilAgreed } from './verify.ts';

const WITHIN_MS = 120_000;
const SCRIPTS = 200;

/** What it writes depends on what it reads and on random numbers. */
const SOURCE = `
  redis.call('sadd', KEYS[1], ARGV[1], math.random(1000), redis.call('scard', KEYS[1]))
  local member = redis.call('spop', KEYS[1])
  redis.call('set', KEYS[2], member .. (redis.call('get', KEYS[2]) or ''):sub(1, 20))
  return member`;

/** Runs scripts at the leader of a cluster at `level`. The chain of state hashes covers them all. */
export async function demandScriptsAgree(cluster: Cluster, level: number): Promise<void> {
  const commands = Array.from({ length: SCRIPTS }, (_, n) => [
    ...['EVAL', SOURCE, '2', '{script}set', '{script}last', `${n}`],
  ]);
  // An election may fail the scripts, and a record may come too late.
  await until('scripts have run', WITHIN_MS, async () => {
    const connection = connect(cluster.address(await cluster.untilLeader()));
    const replies = await connection.pipeline(commands).finally(() => connection.close());
    await untilAgreed(cluster);
    const replayed = await sumOf(cluster, 'apex_scripts_applied_total{way="replayed"}');
    return replies.every(({ kind }) => kind !== '-') && replayed > 0;
  });
  const names = ['state_hash_mismatch', 'script_mismatch'];
  if (level === RELEASES.at(-1)!.featureLevel) names.push('bad_frames');
  for (const name of names) {
    const count = await sumOf(cluster, `apex_${name}_total`);
    demand(count === 0, `apex_${name}_total is ${count} after scripts at level ${level}`);
  }
}

/** A released node may lack the series. */
async function sumOf(cluster: Cluster, series: string): Promise<number> {
  let sum = 0;
  for (const id of cluster.ids) {
    const lines = ((await cluster.get(id, '/metrics')) ?? '').split('\n');
    const line = lines.find((it) => it.startsWith(`${series} `));
    demand(line !== undefined || cluster.member(id).program !== CURRENT, `no ${series} at ${id}`);
    sum += Number(line?.slice(series.length) ?? 0);
  }
  return sum;
}
