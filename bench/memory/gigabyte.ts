/** Measures how many strings a GiB of a node's stores holds, by the size of their values. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { textOf } from '../../src/core/protocol/resp/client.ts';
import { closeListeners } from '../../src/runtime/net/listeners.ts';
import { openOnUsualPorts } from '../../src/runtime/testing/cluster.ts';
import { connect } from '../../test/system/harness/redis-server.ts';

const GIB = 2 ** 30;
const KEYS = 50_000;
const BATCH_KEYS = 500;
const KEY_BYTES = 20;
const VALUE_BYTES = [16, 100, 250, 256, 1024, 4096];

/** The node's budget is tiny, so every value that can leave memory does. */
async function measure(valueBytes: number): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'apex-kv-gigabyte-'));
  const [listeners] = await openOnUsualPorts(1);
  const { port } = listeners!.ports;
  closeListeners(listeners!);
  const main = join(import.meta.dirname, '../../src/main.ts');
  const flags = [
    '--id',
    '1',
    '--port',
    `${port}`,
    '--wal-dir',
    directory,
    '--store-memory',
    '1MiB',
  ];
  const node = spawn(process.execPath, [main, 'serve', ...flags], {
    stdio: ['ignore', 'ignore', 2],
  });
  const exit = once(node, 'exit');
  const isReady = () =>
    fetch(`http://127.0.0.1:${port + 2000}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    );
  try {
    while (!(await isReady())) {
      if (node.exitCode !== null) throw new Error('the node has stopped');
      await sleep(200);
    }
    return await fill(port, valueBytes);
  } finally {
    node.kill('SIGKILL');
    await exit;
    rmSync(directory, { recursive: true });
  }
}

async function fill(port: number, valueBytes: number): Promise<string> {
  const redis = connect({ host: '127.0.0.1', port });
  const value = 'v'.repeat(valueBytes);
  for (let first = 0; first < KEYS; first += BATCH_KEYS) {
    const keyOf = (at: number) => `${first + at}`.padStart(KEY_BYTES, 'k');
    const sets = Array.from({ length: BATCH_KEYS }, (_, at) => ['SET', keyOf(at), value]);
    const refusal = (await redis.pipeline(sets)).map(textOf).find((text) => text !== 'OK');
    if (refusal !== undefined) throw new Error(`a write has failed: ${refusal}`);
  }
  const field = async (name: string): Promise<number> => {
    const [info] = await redis.pipeline([['INFO', 'memory']]);
    return Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(textOf(info!)!)![1]);
  };
  let [before, bytes] = [-1, 0];
  while (bytes !== before) {
    await sleep(1000);
    [before, bytes] = [bytes, await field('apex_store_memory')];
  }
  const cold = await field('apex_cold_values');
  redis.close();
  const keys = (GIB / bytes) * KEYS;
  const held = `${(keys / 1e6).toFixed(1)} million keys, ${((keys * valueBytes) / GIB).toFixed(1)} GiB`;
  return `${valueBytes} bytes: ${Math.round(bytes / KEYS)} bytes a key, ${cold} on disk; a GiB holds ${held}`;
}

for (const valueBytes of VALUE_BYTES) console.log(await measure(valueBytes));
