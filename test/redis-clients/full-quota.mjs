// `node full-quota.mjs PORT` adds BullMQ jobs until the quota refuses the smallest, and then works
// on them. It ends once all are done and a new one fits.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';

const UNAVAILABLE = /^(LOADING|CLUSTERDOWN|TRYAGAIN|REFUSED|UNCERTAIN) /;
const connection = { host: '127.0.0.1', port: Number(process.argv[2]) };
const queue = new Queue('full', { connection });
const KINDS = [{}, { priority: 5 }, { delay: 1 }, { attempts: 2, backoff: 1 }];

let added = 0;
/** False: the quota is full. */
async function add(bytes) {
  const options = { jobId: `n${added}`, removeOnComplete: true, ...KINDS[added % KINDS.length] };
  try {
    await queue.add('job', 'x'.repeat(bytes), options);
    added++;
  } catch (error) {
    if (error.message.startsWith('OOM ')) return false;
    assert.match(error.message, UNAVAILABLE);
  }
  return true;
}

for (const bytes of [16_000, 0]) while (await add(bytes));
const done = new Set();
const work = async ({ id, opts, attemptsMade }) => {
  if (attemptsMade < opts.attempts - 1) throw new Error('it needs another attempt');
  done.add(id);
};
const stalls = { lockDuration: 3000, stalledInterval: 1000, maxStalledCount: 1000 };
const worker = new Worker('full', work, {
  connection,
  concurrency: 4,
  runRetryDelay: 200,
  ...stalls,
});
// Its check for stalled jobs is refused until there is room.
worker.on('error', () => {});
while (done.size < added) await sleep(50);
assert.ok(await add(16_000), 'the quota is still full');
console.log(`${done.size} jobs of BullMQ`);
process.exit(0);
