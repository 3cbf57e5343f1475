/** BullMQ completes every acknowledged job while leaders are killed (test/redis-clients/jobs.mjs). */
import { createInterface } from 'node:readline';
import { type Cluster, until } from '../harness/cluster.ts';
import { Started } from '../harness/programs.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { CLIENTS, installPackages } from '../redis/install.ts';
import { killLeaders, type Work } from './shared.ts';

export async function jobs(cluster: Cluster, count: number, kills: number): Promise<string> {
  const ports = cluster.ids.map((id) => cluster.address(id).port);
  const verdict = await withJobs({ count, ports }, (work) => killLeaders(cluster, kills, work));
  return `${verdict}, over ${kills} kills`;
}

interface Jobs {
  readonly count: number;
  readonly ports: readonly number[];
  readonly prefix?: string;
}

/** `disturb` must allow all of the work before it ends. */
export async function withJobs(
  { count, ports, prefix }: Jobs,
  disturb: (work: Work) => Promise<void>,
): Promise<string> {
  await installPackages();
  const options = { cwd: CLIENTS, env: { BULL_PREFIX: prefix }, input: null };
  const program = new Started(
    [process.execPath, 'jobs.mjs', `${count}`, ...ports.map(String)],
    options,
  );
  const { child } = program;
  let acknowledged = 0;
  let verdict = '';
  createInterface(child.stdout).on('line', (line) => {
    if (line === 'ack') acknowledged++;
    else verdict = line;
  });
  try {
    await disturb({
      progress: () => acknowledged / count,
      allow: (share) => child.stdin.write(`${share * count}\n`),
    });
    await until('all jobs are completed', 5 * PATIENCE_MS, async () => !program.isRunning);
  } finally {
    await program.kill();
  }
  demand(child.exitCode === 0, `BullMQ: ${verdict}\n${program.stderr}`);
  return verdict;
}
