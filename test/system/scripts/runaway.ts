/** Pipelined scripts that write and then never end. None may change data, time out or cause an election. */
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../harness/cluster.ts';
import { connect } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { Target } from '../heavy/target.ts';
import { demandSameState, insist } from './agreement.ts';

const WRITE = "redis.call('set', KEYS[1], 'changed')";
const KINDS = [
  'while true do end',
  'while true do pcall(function() while true do end end) end',
  "return string.find(string.rep('a', 2000), string.rep('a-', 20) .. 'b')",
  "local t = {} for i = 1, 1e9 do t[i] = string.rep('x', 1e6) .. i end",
  'local function f() return 1 + f() end return f()',
];
/** It is cheap without an argument, so a node learns to accept many at once. */
const TURNCOAT = `if not ARGV[1] then return 1 end ${WRITE} while true do end`;
const WARM_UP = 500;
const NEIGHBOUR_EVERY_MS = 20;

function demandStopped(replies: readonly RespReply[]): void {
  for (const reply of replies) {
    const text = textOf(reply) ?? '';
    demand(/^ERR SCRIPT_(WORK|MEMORY)_LIMIT /.test(text), `a runaway script gets ${text}`);
  }
}

/** Sends the pipeline while a second client writes. Returns that client's longest wait. */
async function send({ address }: Target, commands: readonly string[][]): Promise<number> {
  const [sender, neighbour] = [connect(address), connect(address)];
  let isDone = false;
  let longestMs = 0;
  const write = async (): Promise<void> => {
    while (!isDone) {
      const since = performance.now();
      const text = textOf(await neighbour.call('SET', 'neighbour', '1'));
      demand(text === 'OK', `a write beside the scripts gets ${text}`);
      longestMs = Math.max(longestMs, performance.now() - since);
      await new Promise((resolve) => setTimeout(resolve, NEIGHBOUR_EVERY_MS));
    }
  };
  const sending = sender.pipeline(commands).finally(() => {
    isDone = true;
  });
  const [replies] = await Promise.all([sending, write()]).finally(() => {
    sender.close();
    neighbour.close();
  });
  demandStopped(replies);
  return longestMs;
}

export async function runaway(cluster: Cluster, scripts: number): Promise<string> {
  await insist(cluster, 1, 'SET', 'key', 'kept');
  // Each node loads its engine now, which a slow machine needs longer for than for any script.
  await insist(cluster, 1, 'EVAL', TURNCOAT, '0');
  const leader = await Target.find(cluster, 'leader');
  const follower = await Target.find(cluster, 'follower');
  const mixed = (length: number): string[][] =>
    Array.from({ length }, (_, n) => ['EVAL', `${WRITE} ${KINDS[n % KINDS.length]}`, '1', 'key']);
  const longestMs = await leader.watch('at the leader', () => send(leader, mixed(scripts)));
  const few = Math.ceil(scripts / 8);
  await follower.watch('at a follower', () => send(follower, mixed(few)));
  const warm = connect(follower.address);
  await warm.pipeline(Array(WARM_UP).fill(['EVAL', TURNCOAT, '1', 'key']));
  warm.close();
  const turned = Array(few).fill(['EVAL', TURNCOAT, '1', 'key', 'loop']);
  await follower.watch('after cheap runs', () => send(follower, turned));
  const [restarted] = cluster.others(await cluster.untilLeader()) as [number];
  await cluster.end(restarted, 'SIGKILL');
  cluster.start(restarted);
  await demandSameState(cluster);
  await leader.settle();
  for (const id of cluster.ids) {
    const value = textOf(await insist(cluster, id, 'GET', 'key'));
    demand(value === 'kept', `at node ${id} the key is ${value}`);
  }
  return (
    `${scripts + 2 * few} stopped, and replayed by a follower; no change, timeout or election. ` +
    `Beside the first ${scripts}, a write waited ${longestMs.toFixed(0)} ms at most`
  );
}
