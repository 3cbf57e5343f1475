/** Runs in a pod. It writes numbered keys until SIGTERM, and then reads each acknowledged one. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';

const client = new ApexClient(process.argv[2]!);
const acknowledged: number[] = [];
let failed = 0;
let isStopping = false;
process.once('SIGTERM', () => {
  isStopping = true;
});

for (let number = 0; !isStopping; number++) {
  try {
    await client.put(`app:${number}`, `${number}`);
    if (acknowledged.push(number) % 20 === 0) console.log(`${acknowledged.length} acknowledged`);
  } catch (error) {
    console.log(`failure ${++failed}: ${error}`);
  }
  await sleep(20);
}
for (let at = 0; at < acknowledged.length; at += 100) {
  const numbers = acknowledged.slice(at, at + 100);
  const values = await Promise.all(numbers.map((number) => client.get(`app:${number}`)));
  assert.deepEqual(values.map(String), numbers.map(String));
}
console.log(
  `all ${acknowledged.length} acknowledged writes are there, and ${failed} writes failed`,
);
await client.close();
