/** BullMQ completes every acknowledged job while leaders are killed (test/redis-clients/jobs.mjs). */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type Cluster, until } from '../harness/cluster.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { run } from '../harness/run.ts';
import { demand } from '../harness/verdict.ts';
import { CLIENTS } from '../redis/programs.ts';
import { killLeaders } from './shared.ts';

export async function jobs(cluster: Cluster, count: number, kills: number): Promise<string> {
  if (!existsSync(join(CLIENTS, 'node_modules/bullmq'))) {
    const { status, complaints } = await run('npm', [
      'ci',
      '--ignore-scripts',
      '--prefix',
      CLIENTS,
    ]);
    demand(status === 0, `npm ci fails: ${complaints}`);
  }
  const ports = cluster.ids.map((id) => `${cluster.address(id).port}`);
  const child = spawn(process.execPath, ['jobs.mjs', `${count}`, ...ports], {
    cwd: CLIENTS,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const closed = once(child, 'close');
  let acknowledged = 0;
  let verdict = '';
  createInterface(child.stdout).on('line', (line) => {
    if (line === 'ack') acknowledged++;
    else verdict = line;
  });
  try {
    await killLeaders(cluster, kills, () => acknowledged / count);
    await until('all jobs are completed', 5 * PATIENCE_MS, async () => child.exitCode !== null);
  } finally {
    child.kill('SIGKILL');
    await closed;
  }
  demand(child.exitCode === 0, `BullMQ: ${verdict}`);
  return `${verdict}, over ${kills} kills`;
}
