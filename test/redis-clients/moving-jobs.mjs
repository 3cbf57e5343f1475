// `node moving-jobs.mjs` adds BullMQ jobs with default settings, and works on them. Its input steers it:
//   start PORT   connects, and prints `started` after the first job has been added
//   stop         closes the queue and the worker, and prints `stopped`
//   end          waits until all jobs are completed, and checks each
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';

const PAGE = 250;
/** Some jobs wait, some are delayed and some are active whenever it stops. */
const DELAY_MS = 1500;
const WORK_MS = 20;

let added = 0;
let runs = 0;
let queue;
let worker;
let producing;
let isProducing = false;

async function add() {
  const n = added + 1;
  await queue.add('negate', n, { delay: n % 8 === 0 ? DELAY_MS : 0 });
  added = n;
}

async function work({ data }) {
  runs++;
  await sleep(WORK_MS);
  return -data;
}

async function start(port) {
  const connection = { host: '127.0.0.1', port };
  queue = new Queue('jobs', { connection });
  worker = new Worker('jobs', work, { connection, concurrency: 4 });
  await add();
  isProducing = true;
  producing = (async () => {
    for (; isProducing; await sleep(WORK_MS / 4)) await add();
  })();
}

async function end() {
  while ((await queue.getCompletedCount()) < added) await sleep(100);
  const right = new Set();
  for (let at = 0; at < added; at += PAGE) {
    for (const job of await queue.getCompleted(at, at + PAGE - 1)) {
      if (job.returnvalue === -job.data) right.add(job.data);
    }
  }
  console.log(`${right.size} of ${added} jobs completed in ${runs} runs`);
  process.exit(right.size === added && runs === added ? 0 : 1);
}

for await (const line of createInterface(process.stdin)) {
  const [word, port] = line.split(' ');
  isProducing = false;
  await producing;
  if (word === 'start') await start(Number(port));
  else if (word === 'stop') await Promise.all([queue.close(), worker.close()]);
  else await end();
  console.log(word === 'start' ? 'started' : 'stopped');
}
