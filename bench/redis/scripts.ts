/**
 * `npm run bench -- scripts`: the CPU of Redlock's unlock, on one node and on Valkey.
 *
 * Each run takes locks with SET, which is not measured, and then releases each with the script.
 */
import net from 'node:net';
import { encodeCommands } from '../../src/core/protocol/resp/client.ts';
import { defineBenchmark } from '../driver/benchmark.ts';
import { driftOf, reportOf } from '../driver/contest.ts';
import { addressOf, callAt, type Server } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { NATIVE, nodes } from '../driver/nodes.ts';
import { redis } from '../driver/redis.ts';
import { measureRows, type Row, type Sender } from '../driver/rows.ts';
import { LOCK_TOKEN, UNLOCK, UNLOCK_SHA } from './lock-script.ts';

const LIMITS = { cpuUs: { max: 2 } };
/** V8 compiles the node's code and Lua's on other threads, which would count as the requests' CPU. */
const WARM_UPS = 2;

/** `share` of `--ops` go into a round, because requests without a pipeline take longer. */
const LOADS = [
  { words: ['EVALSHA', UNLOCK_SHA], connections: 8, pipeline: 64, share: 1 },
  { words: ['EVAL', UNLOCK], connections: 8, pipeline: 64, share: 1 },
  { words: ['EVALSHA', UNLOCK_SHA], connections: 50, pipeline: 1, share: 0.25 },
] as const;

/** Sends each batch when the one before is answered. Every command must get `reply`. */
function send(server: Server, batches: readonly string[][][], reply: string): Promise<void> {
  const socket = net.connect(addressOf(server)).setNoDelay().setEncoding('latin1');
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

function unlocks(server: Server, load: (typeof LOADS)[number], ops: number): Sender {
  const { connections, pipeline } = load;
  const each = 64 * Math.ceil((ops * load.share) / connections / 64);
  const sendAll = (size: number, wordsOf: (key: string) => string[], reply: string) =>
    Promise.all(
      Array.from({ length: connections }, (_, connection) => {
        const batches = Array.from({ length: each / size }, (_, batch) =>
          Array.from({ length: size }, (_, n) => wordsOf(`lock:${connection}:${batch * size + n}`)),
        );
        return send(server, batches, reply);
      }),
    );
  return {
    prepare: () => sendAll(64, (key) => ['SET', key, LOCK_TOKEN, 'NX', 'PX', '600000'], '+OK\r\n'),
    async send() {
      await sendAll(pipeline, (key) => [...load.words, '1', key, LOCK_TOKEN], ':1\r\n');
      return { requests: each * connections };
    },
  };
}

const FLAGS = { rounds: flag.rounds(7), ops: flag.ops(100_000), server: flag.SERVER };

export const benchmark = defineBenchmark(FLAGS, async ({ rounds, ops, server: program }) => {
  const fill = (server: Server) => callAt(server, 'SCRIPT', 'LOAD', UNLOCK);
  const [ours, valkey] = [
    nodes('one node', { flags: NATIVE, fill }),
    redis('Valkey', { program, fill }),
  ];
  const rows = LOADS.map(
    (load): Row => ({
      name: `${load.words[0]}, ${load.connections} × ${load.pipeline}`,
      load: (server) => unlocks(server, load, ops),
      pairs: [[ours, valkey, LIMITS]],
    }),
  );
  const comparisons = await measureRows(rows, { rounds, warmUps: WARM_UPS });
  const report = reportOf(comparisons, { cpuUs: 'CPU µs' });
  return { ...report, text: report.text + comparisons.map((it) => driftOf(it, 'cpuUs')).join('') };
});
