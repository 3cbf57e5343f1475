/** Sends the same random scripts to Redis 7.2 and to a cluster, and compares the replies. */
import type { Address } from '../../../src/client/address.ts';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { connect, PATIENCE_MS, referenceRedis, withRedis } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { rawText } from './compare.ts';
import { RandomScripts } from './random-scripts.ts';

const BATCH = 200;
/** Fewer scripts may miss a function or a kind of error by chance. */
const COVERING_SCRIPTS = 6000;

/** Lists the functions of the libraries. */
const FUNCTIONS = `local names = {}
for name, value in pairs(_G) do
  if type(value) == 'function' and name:sub(1, 2) ~= '__' then names[#names + 1] = name end
  if type(value) == 'table' and name ~= '_G' and name ~= 'server' then
    for key, field in pairs(value) do
      if type(field) == 'function' then names[#names + 1] = name .. '.' .. key end
    end
  end
end
table.sort(names)
return table.concat(names, ' ')`;

const ERRORS = [
  ...['Error compiling script', 'shebang', 'readonly table', 'nonexistent global', 'bad argument'],
  ...['attempt to call', 'attempt to compare', 'attempt to concatenate', 'attempt to index'],
  ...['attempt to perform arithmetic', 'stack overflow', 'malformed pattern', 'invalid format'],
  ...['Cannot serialise', 'but found', 'Missing bytes', 'Bad data format', 'data string too short'],
  ...['Unknown Redis command', 'Wrong number of args', 'not allowed from script', 'not an integer'],
  ...['must be strings or integers', 'RESP version', 'MINE'],
];

export function luaDifferential(cluster: Cluster, seed: number, count: number): Promise<string> {
  const compare = async (address: Address): Promise<string> => {
    const redis = connect(address);
    const ours = connect(cluster.address(2));
    try {
      // On a slow machine, loading the module may cause an election.
      await until('a script runs', PATIENCE_MS, async () => {
        return (await ours.call('EVAL', 'return 1', '0')).kind === ':';
      });
      await cluster.untilReady();
      return await run(redis, ours, seed, count);
    } finally {
      redis.close();
      ours.close();
    }
  };
  return withRedis([], compare, referenceRedis());
}

async function run(
  redis: RespConnection,
  ours: RespConnection,
  seed: number,
  count: number,
): Promise<string> {
  const both = (commands: string[][]) =>
    Promise.all([redis.pipeline(commands), ours.pipeline(commands)]);
  const [[listed], [ourList]] = await both([['EVAL', FUNCTIONS, '0'], ['FLUSHALL']]);
  demand(rawText(listed!) === rawText(ourList!), `our functions differ: ${rawText(ourList!)}`);
  const functions = textOf(listed!)!.split(' ');
  const uncalled = new Set(functions);
  const unseen = new Set(ERRORS);
  const scripts = new RandomScripts(seed);
  let errors = 0;
  for (let sent = 0; sent < count; sent += BATCH) {
    await both([['HELLO', `${2 + ((sent / BATCH) % 2)}`]]);
    const commands = Array.from({ length: BATCH }, () => scripts.next());
    await compareAsFunctions(both, commands.slice(0, BATCH / 8));
    const [wanted, got] = await both(commands);
    for (const [at, [, script]] of commands.entries()) {
      const replies = [rawText(wanted[at]!), rawText(got[at]!)] as const;
      if (replies[0] !== replies[1]) {
        const [theirs, mine] = replies.map((reply) => JSON.stringify(reply).slice(0, 600));
        demand(false, `script ${sent + at} differs:\n${script}\nRedis: ${theirs}\nours:  ${mine}`);
      }
      if (wanted[at]!.kind === '-') errors++;
      for (const name of uncalled) if (script!.includes(`${name}(`)) uncalled.delete(name);
      for (const text of unseen) if (replies[0].includes(text)) unseen.delete(text);
    }
  }
  await exchangeDumps(redis, ours);
  await ours.call('FLUSHALL');
  const missed = [...uncalled, ...unseen];
  demand(count < COVERING_SCRIPTS || missed.length === 0, `no script covered ${missed.join(', ')}`);
  const called = `${functions.length - uncalled.size} of ${functions.length} functions`;
  return `seed ${seed}: ${count} scripts (${called}, ${errors} errors) agree`;
}

type Both = (commands: string[][]) => Promise<[RespReply[], RespReply[]]>;

/** Each script becomes the body of a function. */
async function compareAsFunctions(both: Both, scripts: readonly string[][]): Promise<void> {
  const commands = scripts.flatMap(([, script, ...words]) => [
    ['FUNCTION', 'LOAD', 'REPLACE', libraryOf('random', script!)],
    ['FCALL', 'random', ...words],
    ['FUNCTION', 'FLUSH'],
  ]);
  const [wanted, got] = await both(commands);
  for (const [at, reply] of wanted.entries()) {
    const [theirs, mine] = [reply, got[at]!].map((it) => JSON.stringify(rawText(it)));
    const library = commands[at - (at % 3)]![3];
    demand(theirs === mine, `a function differs:\n${library}\nRedis: ${theirs}\nours:  ${mine}`);
  }
}

const libraryOf = (name: string, body: string): string =>
  `#!lua name=${name}\nredis.register_function('${name}', function(KEYS, ARGV) ${body}\nend)`;

/** Redis compresses the long one. */
async function exchangeDumps(redis: RespConnection, ours: RespConnection): Promise<void> {
  const long = 'x'.repeat(20_000);
  for (const [source, target] of [
    [redis, ours],
    [ours, redis],
  ] as const) {
    await source.call('FUNCTION', 'LOAD', 'REPLACE', libraryOf('short', 'return 1'));
    await source.call('FUNCTION', 'LOAD', 'REPLACE', libraryOf('long', `return #'${long}'`));
    const dump = textOf(await source.call('FUNCTION', 'DUMP'))!;
    const replies = await target.pipeline([
      ['FUNCTION', 'RESTORE', dump, 'FLUSH'],
      ['FCALL', 'short', '0'],
      ['FCALL', 'long', '0'],
      ['FUNCTION', 'FLUSH'],
    ]);
    const text = replies.map(textOf).join(' ');
    demand(text === `OK 1 ${long.length} OK`, `a restored dump of functions gives ${text}`);
  }
}
