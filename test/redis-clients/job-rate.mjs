// `node job-rate.mjs PORT COUNT` adds BullMQ jobs while a worker completes them, and prints the jobs
// a second. bench/redis/collections.ts runs it.
import { Queue, Worker } from 'bullmq';

const AT_ONCE = 50;
const [port, count] = process.argv.slice(2).map(Number);
const connection = { host: '127.0.0.1', port };

const queue = new Queue('rate', { connection });
const worker = new Worker('rate', async ({ data }) => -data, { connection, concurrency: AT_ONCE });
await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);

let completed = 0;
const finished = new Promise((resolve, reject) => {
  worker.on('completed', () => ++completed === count && resolve());
  worker.on('failed', (_, error) => reject(error)).on('error', reject);
});

let added = 0;
async function produce() {
  while (added < count) await queue.add('negate', ++added, { removeOnComplete: true });
}

const since = performance.now();
await Promise.all([finished, ...Array.from({ length: AT_ONCE }, produce)]);
console.log((1000 * count) / (performance.now() - since));
await Promise.all([worker.close(), queue.close()]);
