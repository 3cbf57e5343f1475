/** A full quota stops producers, but a list, a stream and BullMQ's queue still drain. */
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { output, run } from '../harness/programs.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { CLIENTS, installPackages } from '../redis/install.ts';
import { insist, isUnavailable } from '../scripts/agreement.ts';

const ELEMENT_BYTES = [100_000, 3000, 0];

export async function setQuota(cluster: Cluster, size: string): Promise<void> {
  const http = cluster.ids.map((id) => cluster.httpAddress(id)).join(',');
  await until(`the quota is ${size}`, PATIENCE_MS, async () => {
    return (await run([LAUNCHER, 'config', 'set', 'quota', size, '--http', http])).status === 0;
  });
}

/** Appends an element to `words`, and sends that until not even an empty one fits. */
export async function fill(cluster: Cluster, ...words: string[]): Promise<void> {
  const connection = connect(cluster.address(1));
  try {
    for (const bytes of ELEMENT_BYTES) {
      for (let isFull = false; !isFull;) {
        const reply = await connection.call(...words, 'x'.repeat(bytes));
        isFull = reply.kind === '-' && !isUnavailable(reply);
        demand(!isFull || textOf(reply)!.startsWith('OOM '), `${words[0]}: ${textOf(reply)}`);
      }
    }
  } finally {
    connection.close();
  }
}

export async function quota(cluster: Cluster): Promise<string> {
  const call = (line: string) => insist(cluster, 2, ...line.split(' '));
  const length = async (line: string) => Number(textOf(await call(line)));
  await installPackages();
  await call('FLUSHALL');
  await setQuota(cluster, '1MiB');

  await fill(cluster, 'LPUSH', 'list');
  const elements = await length('LLEN list');
  while ((await length('LLEN list')) > 0) await call('BLMOVE list taken:by:a:consumer LEFT LEFT 1');
  demand((await length('LLEN taken:by:a:consumer')) === elements, 'BLMOVE has lost an element');
  await call('FLUSHALL');

  await call("EVAL redis.pcall('xgroup','create','stream','g','$','mkstream') 0");
  await fill(cluster, 'XADD', 'stream', '*', 'field');
  const entries = await length('XLEN stream');
  await call('XREADGROUP GROUP g consumer BLOCK 1 STREAMS stream >');
  const pending = (await call('XPENDING stream g - + 1000')).items.map((it) =>
    textOf(it.items[0]!),
  );
  demand(pending.length === entries, `XREADGROUP took ${pending.length} of ${entries} entries`);
  await call(`XCLAIM stream g another 0 ${pending.join(' ')}`);
  await call(`XACK stream g ${pending.join(' ')}`);
  await call('XTRIM stream MAXLEN 0');
  await call('FLUSHALL');

  const jobs = await output([process.execPath, 'full-quota.mjs', `${cluster.address(3).port}`], {
    cwd: CLIENTS,
  });
  await setQuota(cluster, '1GiB');
  return `a full quota drains: ${elements} elements, ${entries} entries, ${jobs.trim()}`;
}
