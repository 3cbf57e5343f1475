/**
 * Direct reads count everywhere. The same requests go to each node, and INFO, CLIENT LIST and the
 * metrics must then show what they show with `--direct-reads off`. MONITOR must show every read.
 */
import { demand } from '../harness/verdict.ts';
import { type Clusters, DIRECT_READS, type Node } from './nodes.ts';
import { command, getFrame, shown, Wire } from './wire.ts';

const ROUNDS = 50;
const GET = command('GET', 'counted');
const MGET = command('MGET', 'counted', 'absent', 'counted');
/** They find eight keys, and miss two. */
const OTHERS = [
  ...['HGET fields a', 'HGET fields none', 'HGET absent a', 'HMGET fields a b', 'HGETALL fields'],
  ...['HEXISTS fields a', 'EXISTS fields absent', 'SISMEMBER members a', 'SMEMBERS members'],
].map((line) => command(...line.split(' ')));
const READS = ROUNDS * (5 + OTHERS.length);

const INFO_FIELDS =
  /^(keyspace_(hits|misses)|total_(commands_processed|net_\w+_bytes)):\d+|^cmdstat_(h?m?get|hgetall|h?exists|sismember|smembers):calls=\d+/gm;
const CLIENT_FIELDS = /\b(db|cmd|resp|idle|qbuf|oll|tot-cmds|tot-net-in|tot-net-out)=\S+/g;
const SERIES = /^apex_(ops_total|request_duration_seconds_count)\{op="(get|read|read_call)"/;

export async function counts(clusters: Clusters): Promise<string> {
  const reference = await clusters.reference('for-lone');
  const expected = await countReads(reference);
  demand(expected.direct === 0, `${expected.direct} direct reads with --direct-reads off`);
  for (const line of [`cmdstat_get:calls=${4 * ROUNDS}`, `keyspace_hits:${12 * ROUNDS}`]) {
    demand(expected.lines.includes(line), `the reference lacks ${line}: ${expected.lines}`);
  }
  const figures: string[] = [];
  for (const node of await clusters.readers()) {
    const { lines, direct } = await countReads(node);
    const [own, missing] = [without(lines, expected.lines), without(expected.lines, lines)];
    demand(own === missing, `${node.name} shows ${own}, but the reference ${missing}`);
    demand(2 * direct > READS, `${node.name}: only ${direct} of ${READS} reads were direct`);
    await monitor(node);
    figures.push(`${direct} at ${node.name}`);
  }
  return `${expected.lines.length} figures agree; of ${READS} reads, ${figures.join(', ')} were direct`;
}

const without = (lines: readonly string[], others: readonly string[]): string =>
  lines.filter((line) => !others.includes(line)).join(' | ');

async function countReads(node: Node): Promise<{ lines: string[]; direct: number }> {
  const control = await Wire.open(node, 'resp');
  const [resp, frames] = [await Wire.open(node, 'resp'), await Wire.open(node, 'frames')];
  await resp.call('SELECT', '2');
  await resp.call('SET', 'counted', 'a value');
  await resp.call('HSET', 'fields', 'a', '1');
  await resp.call('SADD', 'members', 'a');
  await control.call('CONFIG', 'RESETSTAT');
  const before = await node.samples();
  for (let round = 0; round < ROUNDS; round++) {
    await resp.ask([GET, command('GET', 'absent'), MGET, ...OTHERS]);
    await frames.ask([getFrame('counted', 2), getFrame('absent', 2)]);
  }
  const info = await control.call('INFO', 'stats', 'commandstats');
  const list = (await control.call('CLIENT', 'LIST')).split('\n');
  const after = await node.samples();
  const growthOf = (series: string): number => after.get(series)! - (before.get(series) ?? 0);
  const clients = [resp, frames].map(({ socket }) => {
    const line = list.find((one) => one.includes(` addr=127.0.0.1:${socket.localPort} `));
    demand(line !== undefined, `${node.name} does not list a client`);
    return line.match(CLIENT_FIELDS)!.join(' ');
  });
  const grown = [...after.keys()].filter((series) => SERIES.test(series) && growthOf(series) > 0);
  const metrics = grown.map((series) => `${series} ${growthOf(series)}`);
  for (const wire of [control, resp, frames]) wire.close();
  const lines = [...info.match(INFO_FIELDS)!, ...clients, ...metrics];
  return { lines, direct: growthOf(DIRECT_READS) };
}

/** The connections are lent before the monitor begins, and again after it has left. */
async function monitor(node: Node): Promise<void> {
  const [resp, frames] = [await Wire.open(node, 'resp'), await Wire.open(node, 'frames')];
  const watcher = await Wire.open(node, 'resp');
  await node.lend(resp, GET);
  await node.lend(frames, getFrame('counted'));
  await watcher.call('MONITOR');
  for (let round = 0; round < ROUNDS; round++) {
    await resp.one(command('MGET', `resp:${round}`));
    await frames.one(getFrame(`frames:${round}`));
  }
  // This one is shown in any case, so a missing line fails at once.
  await resp.ask(Array(2 * ROUNDS).fill(command('ECHO', 'the end')));
  for (const [at, line] of (await watcher.take(2 * ROUNDS)).entries()) {
    const key = `${at % 2 === 0 ? 'resp' : 'frames'}:${at >> 1}`;
    demand(line.includes(`"${key}"`), `${node.name} monitors ${shown(line)} instead of ${key}`);
  }
  watcher.close();
  await node.lend(resp, GET);
  for (const wire of [resp, frames]) wire.close();
}
