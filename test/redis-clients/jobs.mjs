// `node jobs.mjs COUNT PORT…` adds BullMQ jobs and works on them. It prints `ack` for each added job,
// and ends once the server holds all as completed. Each new connection goes to the next port.
// Each line of its input says how many jobs it may have added. BULL_PREFIX is the prefix of its keys.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';

const PRODUCERS = 8;
const PAGE = 250;
const host = '127.0.0.1';
const [count, ...ports] = process.argv.slice(2).map(Number);

const balancer = createServer({ noDelay: true }, (near) => {
  ports.push(ports.shift());
  const far = connect({ host, port: ports[0], noDelay: true });
  for (const [from, to] of [
    [near, far],
    [far, near],
  ]) {
    from.on('error', () => {}).on('close', () => to.destroy());
    from.pipe(to);
  }
}).listen(0, host);
await once(balancer, 'listening');

const connection = { host, port: balancer.address().port, retryStrategy: () => 50 };
const ignore = () => {};
const shared = { connection, prefix: process.env.BULL_PREFIX ?? 'bull' };
const queue = new Queue('jobs', shared).on('error', ignore);
const stalls = { lockDuration: 3000, stalledInterval: 1000, maxStalledCount: 1000 };
let runs = 0;
const work = async ({ data }) => {
  runs++;
  return -data;
};
for (const _ of ports) {
  new Worker('jobs', work, { ...shared, concurrency: 4, runRetryDelay: 200, ...stalls }).on(
    'error',
    ignore,
  );
}
process.on('unhandledRejection', ignore);

async function insist(action) {
  for (;;) {
    try {
      return await action();
    } catch {
      await sleep(50);
    }
  }
}

let added = 0;
let allowed = 0;
createInterface(process.stdin).on('line', (line) => {
  allowed = Number(line);
});

async function produce() {
  while (added < count) {
    const n = ++added;
    while (n > allowed) await sleep(50);
    await insist(() => queue.add('negate', n, { jobId: `n${n}`, delay: n % 8 === 0 ? 100 : 0 }));
    console.log('ack');
  }
}

await Promise.all(Array.from({ length: PRODUCERS }, produce));
while ((await insist(() => queue.getCompletedCount())) < count) await sleep(100);
const completed = [];
// One script reads a page. All jobs at once could stall a slow node until an election.
for (let at = 0; at < count; at += PAGE) {
  completed.push(...(await insist(() => queue.getCompleted(at, at + PAGE - 1))));
}
const right = new Set(completed.filter((job) => job.returnvalue === -job.data).map(({ id }) => id));
console.log(`${right.size} of ${count} jobs completed in ${runs} runs`);
process.exit(right.size === count ? 0 : 1);
