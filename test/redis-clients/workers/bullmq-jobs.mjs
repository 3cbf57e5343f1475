// BullMQ with its default settings. test/system/queues/workers.ts describes how it is run.
import { createInterface } from 'node:readline';
import { Queue, Worker } from 'bullmq';

const { hostname: host, port } = new URL(process.env.REDIS_URL);
const connection = { host, port: Number(port) };

if (process.argv[2] === 'work') {
  new Worker('notes', async ({ data }) => console.log(`ran ${data}`), { connection });
} else {
  const queue = new Queue('notes', { connection });
  for await (const job of createInterface(process.stdin)) {
    await queue.add('note', job).then(
      () => console.log('added'),
      ({ message }) => console.log(`refused ${JSON.stringify(message)}`),
    );
  }
}
