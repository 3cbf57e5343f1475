/** Scripts that take seconds. None may time out, cause an election or run twice, and others get their turns. */
import { encodeCommands, type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { systemTest } from '../harness/fixture.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { Target } from '../heavy/target.ts';
import { demandSameState, insist } from './agreement.ts';

/** One script reads this many keys, and another removes them. */
const KEYS = sized(20_000, 200_000);
/** The length of each pipeline of endless loops. */
const LOOP_COUNT = sized(4, 4, 20);
const BATCH = 5_000;
const NEIGHBOUR_EVERY_MS = 2;

/** It adds up the replies of a command on each key. */
const onEachKey = (command: string): string =>
  `local sum = 0 for _, key in ipairs(redis.call('keys', 'item:*')) do sum = sum + redis.call('${command}', key) end`;
const READ = `${onEachKey('get')} return sum`;
const REMOVE = `${onEachKey('del')} return sum`;
const COUNTED = `redis.log(redis.LOG_WARNING, ARGV[1]) local runs = redis.call('incr', 'runs') ${onEachKey('incr')} return runs`;
const LOOPS = {
  'without commands': 'while true do end',
  'with a GET': "while true do redis.call('get', 'runs') end",
};

async function fill(cluster: Cluster, keys: number): Promise<void> {
  for (let from = 0; from < keys; from += BATCH) {
    const length = Math.min(BATCH, keys - from);
    const pairs = Array.from({ length }, (_, n) => [`item:${from + n}`, '1']);
    await insist(cluster, 1, 'MSET', ...pairs.flat());
  }
}

/** Sends the pipeline while a second client writes. `passed`: the most replies during one such write. */
async function beside({ address }: Target, commands: readonly string[][]) {
  const [sender, neighbour] = [connect(address), connect(address)];
  const replies: RespReply[] = [];
  let passed = 0;
  let isDone = false;
  const send = async (): Promise<void> => {
    sender.write(encodeCommands(commands));
    for (const _ of commands) replies.push(...(await sender.read(1)));
  };
  const write = async (): Promise<void> => {
    while (!isDone) {
      const before = replies.length;
      const text = textOf(await neighbour.call('SET', 'neighbour', '1'));
      demand(text === 'OK', `a write beside the scripts gets ${text}`);
      passed = Math.max(passed, replies.length - before);
      await new Promise((resolve) => setTimeout(resolve, NEIGHBOUR_EVERY_MS));
    }
  };
  const sending = send().finally(() => {
    isDone = true;
  });
  await Promise.all([sending, write()]).finally(() => {
    sender.close();
    neighbour.close();
  });
  demand(replies.length === commands.length, 'the connection has ended');
  return { texts: replies.map(textOf), passed };
}

async function withoutElection(cluster: Cluster, role: 'leader' | 'follower') {
  await fill(cluster, KEYS);
  const target = await Target.find(cluster, role);
  for (const [what, words] of [
    ['reading', ['EVAL_RO', READ, '0']],
    ['removing', ['EVAL', REMOVE, '0']],
  ] as const) {
    const { texts } = await target.watch(what, () => beside(target, [[...words]]));
    demand(texts[0] === `${KEYS}`, `${what} ${KEYS} keys gives ${texts[0]}`);
  }
  const most: number[] = [];
  for (const [what, source] of Object.entries(LOOPS)) {
    const pipeline = Array(LOOP_COUNT).fill(['EVAL', `${source} -- ${role}`, '0']);
    const { texts, passed } = await target.watch(`loops ${what}`, () => beside(target, pipeline));
    for (const text of texts) demand(/^ERR SCRIPT_WORK_LIMIT /.test(text!), `a loop gets ${text}`);
    most.push(passed);
  }
  // The write may just miss the log's next script. Loops without commands are too short to be timed.
  demand(most[1]! <= 2, `a write has waited for ${most[1]} endless loops`);
  await target.settle();
  const times = target.timings.map(({ what, ms }) => `${what} ${(ms / 1000).toFixed(1)} s`);
  return `At the ${role}: ${times.join(', ')}; a write waited for at most ${most.join(' and ')} loops.`;
}

/** Kills the leader once it has begun the script. Returns the reply, or null if the connection has ended. */
async function killDuring(cluster: Cluster, role: 'leader' | 'follower'): Promise<string | null> {
  const { address } = await Target.find(cluster, role);
  const leader = await cluster.untilLeader();
  const mark = `begun for a client of the ${role}`;
  const connection = connect(address);
  const reply = connection.call('EVAL', COUNTED, '0', mark).then(textOf, () => null);
  await until('the script begins', PATIENCE_MS, async () => cluster.output(leader).includes(mark));
  await cluster.end(leader, 'SIGKILL');
  const text = await reply.finally(() => connection.close());
  await cluster.bringBack(leader);
  return text;
}

systemTest('long: scripts of seconds run once, and cause no election', async (fixture) => {
  const cluster = await fixture.cluster({ flags: sized(['--script-budget', '2M'], []) });
  // Each node loads its engine now.
  await insist(cluster, 1, 'EVAL', 'return 1', '0');
  const lines = [
    await withoutElection(cluster, 'leader'),
    await withoutElection(cluster, 'follower'),
  ];
  await fill(cluster, KEYS);
  const reply = await killDuring(cluster, 'follower');
  demand(reply === '1', `after the leader's death, a follower's client gets ${reply}`);
  await killDuring(cluster, 'leader');
  await demandSameState(cluster);
  for (const id of cluster.ids) {
    const runs = textOf(await insist(cluster, id, 'GET', 'runs'));
    const sum = textOf(await insist(cluster, id, 'EVAL_RO', READ, '0'));
    demand(
      runs === '2' && sum === `${3 * KEYS}`,
      `node ${id} has ${runs} runs, and the sum ${sum}`,
    );
  }
  return `${KEYS} keys, ${LOOP_COUNT} loops, no election. ${lines.join(' ')} Two scripts ran once each, though their leaders were killed`;
});
