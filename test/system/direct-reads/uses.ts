/** While eviction is on, each key that the reader finds counts as used. */
import { until } from '../harness/cluster.ts';
import { demand } from '../harness/verdict.ts';
import { DIRECT_READS, type Lab } from './lab.ts';
import { command, PATIENCE_MS, Wire } from './wire.ts';

const ROUNDS = 50;

export async function uses(lab: Lab): Promise<string> {
  const readers = await lab.readers();
  for (const [at, node] of readers.entries()) {
    const [control, reader] = [await Wire.open(node, 'resp'), await Wire.open(node, 'resp')];
    const key = `used-${at}`;
    const directReads = async (): Promise<number> => (await node.samples()).get(DIRECT_READS)!;
    await control.call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lfu');
    for (const wire of [control, reader]) await wire.call('SELECT', '3');
    await control.call('SET', key, 'a value');
    const before = await directReads();
    for (let round = 0; round < ROUNDS; round++) {
      await reader.ask([command('GET', key), command('MGET', 'absent', key)]);
    }
    demand((await directReads()) - before > ROUNDS, `${node.name}: few reads were direct`);
    await until(`${node.name} counts each use once`, PATIENCE_MS, async () => {
      return (await control.call('OBJECT', 'FREQ', key)) === `:${2 * ROUNDS + 1}\r\n`;
    });
    await control.call('CONFIG', 'SET', 'maxmemory-policy', 'noeviction');
    for (const wire of [control, reader]) wire.close();
  }
  return `${readers.length} nodes count direct reads for eviction`;
}
