/** While eviction is on, each key that the reader finds counts as used, except by EXISTS. */
import { until } from '../harness/cluster.ts';
import { demand } from '../harness/verdict.ts';
import { type Clusters, DIRECT_READS } from './nodes.ts';
import { command, PATIENCE_MS, Wire } from './wire.ts';

const ROUNDS = 50;

export async function uses(clusters: Clusters): Promise<string> {
  const readers = await clusters.readers();
  for (const [at, node] of readers.entries()) {
    const [control, reader] = [await Wire.open(node, 'resp'), await Wire.open(node, 'resp')];
    const key = `used-${at}`;
    const directReads = async (): Promise<number> => (await node.samples()).get(DIRECT_READS)!;
    await control.call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lfu');
    for (const wire of [control, reader]) await wire.call('SELECT', '3');
    await control.call('SET', key, 'a value');
    const [hash, set] = [`${key}-hash`, `${key}-set`];
    await control.call('HSET', hash, 'a', '1');
    await control.call('SADD', set, 'a');
    const before = await directReads();
    for (let round = 0; round < ROUNDS; round++) {
      await reader.ask([command('GET', key), command('MGET', 'absent', key)]);
      await reader.ask([
        command('EXISTS', key, hash, set),
        command('HMGET', hash, 'a', 'b'),
        command('HGETALL', hash),
        command('SISMEMBER', set, 'b'),
        command('SMEMBERS', set),
      ]);
    }
    demand((await directReads()) - before > 3.5 * ROUNDS, `${node.name}: few reads were direct`);
    await until(`${node.name} counts each use once`, PATIENCE_MS, async () => {
      const counts = await control.ask([key, hash, set].map((it) => command('OBJECT', 'FREQ', it)));
      return counts.every((count) => count === `:${2 * ROUNDS + 1}\r\n`);
    });
    await control.call('CONFIG', 'SET', 'maxmemory-policy', 'noeviction');
    for (const wire of [control, reader]) wire.close();
  }
  return `${readers.length} nodes count direct reads for eviction`;
}
