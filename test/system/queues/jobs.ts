/** BullMQ completes every acknowledged job while leaders are killed (test/redis-clients/jobs.mjs). */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { type Cluster, until } from '../harness/cluster.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { CLIENTS, installPackages } from '../redis/install.ts';
import { killLeaders } from './shared.ts';

export async function jobs(cluster: Cluster, count: number, kills: number): Promise<string> {
  await installPackages();
  const ports = cluster.ids.map((id) => `${cluster.address(id).port}`);
  const child = spawn(process.execPath, ['jobs.mjs', `${count}`, ...ports], {
    cwd: CLIENTS,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  child.stdin.on('error', () => {});
  const closed = once(child, 'close');
  let acknowledged = 0;
  let verdict = '';
  createInterface(child.stdout).on('line', (line) => {
    if (line === 'ack') acknowledged++;
    else verdict = line;
  });
  try {
    await killLeaders(cluster, kills, {
      progress: () => acknowledged / count,
      allow: (share) => child.stdin.write(`${share * count}\n`),
    });
    await until('all jobs are completed', 5 * PATIENCE_MS, async () => child.exitCode !== null);
  } finally {
    child.kill('SIGKILL');
    await closed;
  }
  demand(child.exitCode === 0, `BullMQ: ${verdict}`);
  return `${verdict}, over ${kills} kills`;
}
