/** What `kv test-server` takes to start, to reset and to travel (docs/develop/testing.md). */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { RespConnection } from '../../src/client/resp-connection.ts';
import { type Benchmark, defineBenchmark } from '../driver/benchmark.ts';
import { call } from '../driver/contestant.ts';
import { KV } from '../driver/nodes.ts';
import { median, takeRounds } from '../driver/rounds.ts';
import { tableOf } from '../driver/table.ts';

const LIMITS_MS: Readonly<Record<string, number>> = { start: 1000, reset: 20 };
const STARTS = 5;

/** Each has what prepares it, what is timed, and its rounds. */
const CASES: Readonly<Record<string, readonly [string, string, number]>> = {
  reset: ['SET key value', 'TEST RESET', 200],
  write: ['PING', 'INCR count', 2000],
  failover: ['PING', 'TEST RESTART', 20],
  'a year': ['SET key value EX 60', 'TEST ADVANCE 365d', 20],
  'an hour with a lease': ['LEASE GRANT lease 3600000', 'TEST ADVANCE 1h', 5],
};

async function startServer(kv: string) {
  const began = performance.now();
  const flags = ['--port=0', '--clock=stopped', '--until-eof'];
  const server = spawn(kv, ['test-server', ...flags], { stdio: ['pipe', 'pipe', 'inherit'] });
  const [line] = await once(server.stdout, 'data');
  const address = { host: '127.0.0.1', port: Number(/\d+$/m.exec(line)![0]) };
  const open = () => new RespConnection(address, { timeoutMs: 0 });
  /** A fault closes a connection that has reached a node, so each round has new ones. */
  const time = async (before: string, words: string): Promise<number> => {
    const [client, control] = [open(), open()];
    await call(client, ...before.split(' '));
    const sentAt = performance.now();
    await call(words.startsWith('TEST') ? control : client, ...words.split(' '));
    const tookMs = performance.now() - sentAt;
    client.close();
    control.close();
    return tookMs;
  };
  await time('PING', 'SET key value');
  const stop = () => once(server.stdin.end() && server, 'exit');
  return { startMs: performance.now() - began, time, stop };
}

async function measure(kv: string) {
  const start = await takeRounds({ rounds: STARTS }, async () => {
    const { startMs, stop } = await startServer(kv);
    await stop();
    return startMs;
  });
  const times: Record<string, number[]> = { start };
  const { time, stop } = await startServer(kv);
  for (const [name, [before, words, rounds]] of Object.entries(CASES)) {
    times[name] = await takeRounds({ rounds }, () => time(before, words));
  }
  await stop();
  const isMissed = (name: string) => median(times[name]!) >= (LIMITS_MS[name] ?? Infinity);
  const rows = Object.entries(times).map(([name, each]) => [
    name,
    ...[each[0]!, median(each), Math.max(...each)].map((ms) => ms.toFixed(2)),
    isMissed(name) ? 'above its limit' : '',
  ]);
  const text = tableOf([['ms', 'first', 'median', 'most'], ...rows]);
  return { text, json: { times }, isPassed: !Object.keys(times).some(isMissed) };
}

export const benchmark: Benchmark = (command) => {
  command.argument('[kv]', 'the program', KV);
  defineBenchmark({}, () => measure(command.processedArgs[0]))(command);
};
