/**
 * node bench/scripts.ts [--rounds N] [--ops N] [--server PROGRAM]: the cost of Redlock's unlock.
 *
 * One node and a valkey-server that syncs every write get the same load, in turns. Each round takes
 * locks with SET, which is not measured, and then releases each of them with the script. CPU time is
 * that of the whole server process. Figures are medians over the rounds.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { encodeCommands } from '../src/core/protocol/resp/client.ts';
import { type LocalContestant, NO_NATIVE_LOAD, nativeLoad } from './compare/contestant.ts';
import { startNodes } from './compare/nodes.ts';
import { TICKS_PER_SECOND } from './compare/processes.ts';
import { redisMissing, startRedis } from './compare/redis.ts';
import { LOCK_TOKEN, UNLOCK, UNLOCK_SHA } from './lock-script.ts';
import { HOST } from './ports.ts';
import { median, tableOf } from './table.ts';

const RATIO_MAX = 2;
const WARM_UP_ROUNDS = 2;

/** `share` of `--ops` go into a round, because requests without a pipeline take longer. */
const LOADS = [
  { words: ['EVALSHA', UNLOCK_SHA], connections: 8, pipeline: 64, share: 1 },
  { words: ['EVAL', UNLOCK], connections: 8, pipeline: 64, share: 1 },
  { words: ['EVALSHA', UNLOCK_SHA], connections: 50, pipeline: 1, share: 0.25 },
] as const;

type Load = (typeof LOADS)[number];

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '7' },
    ops: { type: 'string', default: '100000' },
    server: { type: 'string', default: 'valkey-server' },
  },
});
const addon = nativeLoad();
const missing = addon === null ? NO_NATIVE_LOAD : redisMissing(values.server);
if (missing !== null) {
  console.error(missing);
  process.exit(1);
}

/** Sends each batch when the one before is answered. Every command must get `reply`. */
function send(port: number, batches: readonly string[][][], reply: string): Promise<void> {
  const socket = net.connect({ host: HOST, port }).setNoDelay().setEncoding('latin1');
  const encoded = batches.map(encodeCommands);
  let sent = 0;
  let received = '';
  socket.write(encoded[0]!);
  return new Promise<void>((resolve, reject) => {
    socket.on('error', reject);
    socket.on('data', (text: string) => {
      received += text;
      const wanted = reply.repeat(batches[sent]!.length);
      if (!wanted.startsWith(received)) reject(new Error(`unexpected replies: ${received}`));
      if (received !== wanted) return;
      received = '';
      if (++sent === batches.length) resolve();
      else socket.write(encoded[sent]!);
    });
  }).finally(() => socket.destroy());
}

/** The server's CPU microseconds for each unlock. */
async function measure(server: LocalContestant, load: Load): Promise<number> {
  const { port } = await server.target();
  const { connections, pipeline } = load;
  const each = 64 * Math.ceil((Number(values.ops) * load.share) / connections / 64);
  const sendAll = (size: number, wordsOf: (key: string) => string[], reply: string) =>
    Promise.all(
      Array.from({ length: connections }, (_, connection) => {
        const batches = Array.from({ length: each / size }, (_, batch) =>
          Array.from({ length: size }, (_, n) => wordsOf(`lock:${connection}:${batch * size + n}`)),
        );
        return send(port, batches, reply);
      }),
    );
  await sendAll(64, (key) => ['SET', key, LOCK_TOKEN, 'NX', 'PX', '600000'], '+OK\r\n');
  const ticks = server.cpuTicks();
  await sendAll(pipeline, (key) => [...load.words, '1', key, LOCK_TOKEN], ':1\r\n');
  return ((server.cpuTicks() - ticks) * 1e6) / TICKS_PER_SECOND / (each * connections);
}

async function compare(load: Load, servers: readonly LocalContestant[]) {
  const micros = new Map(servers.map((server) => [server, [] as number[]]));
  // V8 compiles the node's code and Lua's on other threads, which would count as the requests' CPU.
  for (let round = 0; round < WARM_UP_ROUNDS; round++) {
    for (const server of servers) await measure(server, load);
  }
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const server of round % 2 === 0 ? servers : servers.toReversed()) {
      micros.get(server)!.push(await measure(server, load));
    }
  }
  const [ours, theirs] = [...micros.values()] as [number[], number[]];
  const ratio = median(ours.map((own, round) => own / theirs[round]!));
  const noise = theirs.slice(1).map((later, round) => later / theirs[round]!);
  return [median(ours), median(theirs), ratio, Math.min(...noise), Math.max(...noise)];
}

const folder = await mkdtemp(join(tmpdir(), 'apex-kv-bench-'));
const servers: LocalContestant[] = [];
try {
  servers.push(await startNodes('single', 1, addon!, folder));
  servers.push(await startRedis(addon!, folder, values.server));
  for (const server of servers) {
    const { port } = await server.target();
    await send(port, [[['SCRIPT', 'LOAD', UNLOCK]]], `$40\r\n${UNLOCK_SHA}\r\n`);
  }
  const rows = [['', 'CPU µs, one node', 'CPU µs, the other server', `ratio (limit ${RATIO_MAX})`]];
  rows[0]!.push('the other ÷ its last round, least', 'most');
  for (const load of LOADS) {
    const figures = await compare(load, servers);
    const name = `${load.words[0]}, ${load.connections} connections × ${load.pipeline}`;
    rows.push([name, ...figures.map((figure) => figure.toFixed(2))]);
    if (figures[2]! > RATIO_MAX) process.exitCode = 1;
  }
  console.log(tableOf(rows));
} finally {
  for (const server of servers) await server.stop();
  await rm(folder, { recursive: true });
}
