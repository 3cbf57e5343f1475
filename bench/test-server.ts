/** What `kv test-server` takes to start, to reset and to travel (docs/develop/testing.md). */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { program } from 'commander';
import { RespConnection } from '../src/client/resp-connection.ts';
import { textOf } from '../src/core/protocol/resp/client.ts';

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
  const call = async (connection: RespConnection, words: string): Promise<void> => {
    const reply = await connection.call(...words.split(' '));
    if (reply.kind === '-') throw new Error(`${words}: ${textOf(reply)}`);
  };
  const open = () => new RespConnection(address, { timeoutMs: 0 });
  /** A fault closes a connection that has reached a node, so each round has new ones. */
  const time = async (before: string, words: string): Promise<number> => {
    const [client, control] = [open(), open()];
    await call(client, before);
    const sentAt = performance.now();
    await call(words.startsWith('TEST') ? control : client, words);
    const tookMs = performance.now() - sentAt;
    client.close();
    control.close();
    return tookMs;
  };
  await time('PING', 'SET key value');
  const stop = () => once(server.stdin.end() && server, 'exit');
  return { startMs: performance.now() - began, time, stop };
}

function report(name: string, times: readonly number[]): void {
  const sorted = times.toSorted((left, right) => left - right);
  const median = sorted[sorted.length >> 1]!;
  const figures = [times[0]!, median, sorted.at(-1)!].map((ms) => ms.toFixed(2).padStart(10));
  const isMissed = median >= (LIMITS_MS[name] ?? Number.POSITIVE_INFINITY);
  console.log(`${name.padEnd(22)}${figures.join('')}${isMissed ? '  above its limit' : ''}`);
  if (isMissed) process.exitCode = 1;
}

await program
  .argument('[kv]', 'the program', fileURLToPath(new URL('../bin/kv', import.meta.url)))
  .action(async (kv: string) => {
    console.log(
      `${'ms'.padEnd(22)}${['first', 'median', 'most'].map((it) => it.padStart(10)).join('')}`,
    );
    const starts: number[] = [];
    for (let round = 0; round < STARTS; round++) {
      const { startMs, stop } = await startServer(kv);
      starts.push(startMs);
      await stop();
    }
    report('start', starts);
    const { time, stop } = await startServer(kv);
    for (const [name, [before, words, rounds]] of Object.entries(CASES)) {
      const times: number[] = [];
      for (let round = 0; round < rounds; round++) times.push(await time(before, words));
      report(name, times);
    }
    await stop();
  })
  .parseAsync();
