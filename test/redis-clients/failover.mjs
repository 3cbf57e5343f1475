// node failover.mjs sentinel|cluster PORTS PREFIX: writes with ioredis until it is stopped.
// test/system/redis/programs.ts describes what a writer prints.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';

const [mode, ports, prefix] = process.argv.slice(2);
const nodes = ports.split(',').map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const redis =
  mode === 'cluster'
    ? new Cluster(nodes)
    : new Redis({ sentinels: nodes, name: 'shop', failoverDetector: true });
// It reports each failed attempt to reconnect.
redis.on('error', () => {});

const keys = Array.from({ length: 10 }, (_, n) => `${prefix}-${n}`);
await Promise.all(keys.map((key) => redis.set(key, 'x')));
const masters = mode === 'cluster' ? redis.nodes('master') : [redis];
const found = await Promise.all(masters.map((master) => master.keys(`${prefix}-*`)));
assert.deepEqual(found.flat().sort(), keys);

for (let number = 0; ; number++) {
  try {
    await redis.set(`${prefix}:${number}`, `value ${number}.`);
    console.log(`ack ${number}`);
  } catch (error) {
    console.log(`error ${error.message}`);
  }
  await sleep(20);
}
