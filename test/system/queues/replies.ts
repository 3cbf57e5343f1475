/** Blocking commands at a follower get the same bytes as from Redis 7.2, in both protocols. */
import type { Address } from '../../../src/client/address.ts';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { encodeCommands, textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../harness/cluster.ts';
import { connect, referenceRedis, withRedis } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { isUnavailable } from '../scripts/agreement.ts';
import { untilBlocked } from './shared.ts';

const POPS = [
  'BLPOP a b T',
  'BRPOP a b a T',
  'BLMPOP T 2 a b RIGHT COUNT 2',
  'BLMOVE b a LEFT RIGHT T',
  'BRPOPLPUSH b b T',
  'BZPOPMIN a z T',
  'BZPOPMAX z T',
  'BZMPOP T 2 a z MAX COUNT 5',
];
const READS = [
  'XREAD BLOCK T STREAMS a s $ $',
  'XREAD COUNT 1 BLOCK T STREAMS s 1',
  'XREADGROUP GROUP g c BLOCK T STREAMS s >',
];
const BAD_TIMEOUTS = ['-1', 'x', '', 'inf', '-inf', 'nan', '1e16', '9223372036854775807', '1_'];
const FAULTS = [
  'BLMPOP x 0 a LEFT',
  'BLMPOP 0 1 a UP',
  'BZMPOP 0 1 a MIN COUNT 0',
  'BLMOVE a b UP LEFT x',
  'XREAD BLOCK 0 STREAMS s x',
  'XREAD BLOCK 0 STREAMS s',
  'XREADGROUP GROUP g c BLOCK 0 STREAMS s 0',
  'XREADGROUP GROUP none c BLOCK 0 STREAMS s >',
  'CLIENT UNBLOCK x',
  'CLIENT UNBLOCK 999999',
  'CLIENT UNBLOCK 1 x',
  'CLIENT UNBLOCK 1 ERROR x',
];
const SETUP = ['FLUSHALL', 'XADD s 1 f v', 'XGROUP CREATE s g $'];
const FILL = ['MULTI', 'RPUSH b 1 2 3', 'ZADD z 1.5 x 2 y', 'XADD s 2 f v', 'EXEC'];
const SPOIL = ['SET a text', 'SET b text', 'SET z text', 'SET s text'];
const SHOW = ['LRANGE a 0 -1', 'LRANGE b 0 -1', 'ZRANGE z 0 -1', 'XPENDING s g'];

/** `own` runs on one connection. If there is a `wake`, another sends that once `own` is blocked. */
interface Case {
  readonly own: readonly string[];
  readonly wake?: readonly string[];
}

function casesOf(command: string, shortly: string): Case[] {
  const timed = (timeout: string): string => command.replace(/\bT\b/, timeout);
  const forever = timed('0');
  const script = `EVAL return(redis.pcall('${forever.replaceAll(' ', "','")}')) 0`;
  return [
    { own: [timed(shortly), ...BAD_TIMEOUTS.map(timed), 'MULTI', forever, 'EXEC', script] },
    { own: [...FILL, timed(shortly), script, ...SPOIL, forever] },
    { own: [forever, ...SHOW], wake: FILL },
    { own: [forever, 'PING'], wake: ['CLIENT UNBLOCK ID'] },
    { own: [forever], wake: ['CLIENT UNBLOCK ID ERROR'] },
  ];
}

const CASES: readonly Case[] = [
  ...POPS.flatMap((command) => casesOf(command, '0.001')),
  ...READS.flatMap((command) => casesOf(command, '1')),
  { own: FAULTS },
  { own: ['BLMOVE b a LEFT LEFT 0', 'LLEN b'], wake: ['SET a text', 'RPUSH b 1'] },
  { own: ['BLPOP a 0'], wake: ['SET a text', 'RPUSH b 1', 'RENAME b a'] },
  ...['DEL s', 'SET s text', 'XGROUP DESTROY s g', 'FLUSHALL'].map((wake) => ({
    own: ['XREADGROUP GROUP g c BLOCK 0 STREAMS s >'],
    wake: [wake],
  })),
];

/** Null: an election has interfered. */
async function play(address: Address, protocol: string, { own, wake }: Case) {
  const [client, other] = [connect(address), connect(address)];
  const split = (lines: readonly string[]) => lines.map((line) => line.split(' '));
  try {
    const before = await client.pipeline(split([`HELLO ${protocol}`, ...SETUP, 'CLIENT ID']));
    if (before.some(isUnavailable)) return null;
    client.write(encodeCommands(split(own)));
    const id = textOf(before.at(-1)!);
    if (wake !== undefined) await untilBlocked(address, 1);
    const lines = (wake ?? ['PING']).map((line) => line.replace(/\bID\b/, id!));
    const woken = await other.pipeline(split(lines));
    const all = woken.some(isUnavailable) ? woken : [...(await client.read(own.length)), ...woken];
    return all.some(isUnavailable) ? null : all.map(({ bytes }) => latin1(bytes));
  } catch (cause) {
    throw new Error(`${own.join(', ')}, woken by ${wake}, at port ${address.port}`, { cause });
  } finally {
    client.close();
    other.close();
  }
}

export async function replies(cluster: Cluster): Promise<string> {
  const follower = cluster.address(cluster.others(await cluster.untilLeader())[0]!);
  const compare = async (redis: Address): Promise<string> => {
    const differences: string[] = [];
    for (const protocol of ['2', '3']) {
      for (const one of CASES) {
        const expected = (await play(redis, protocol, one))!;
        let ours = await play(follower, protocol, one);
        while (ours === null) ours = await play(follower, protocol, one);
        for (const [at, line] of [...one.own, ...(one.wake ?? [])].entries()) {
          if (ours[at] === expected[at]) continue;
          differences.push(`${line}: ${JSON.stringify([ours[at], 'instead of', expected[at]])}`);
        }
      }
    }
    demand(differences.length === 0, differences.join('\n'));
    return `${2 * CASES.length} cases agree with Redis`;
  };
  return withRedis(['--hz', '500'], compare, referenceRedis());
}
