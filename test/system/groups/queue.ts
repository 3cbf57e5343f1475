/** BullMQ with a tagged prefix. Its connections go to the first three nodes, which lose half of their groups. */
import { withJobs } from '../queues/jobs.ts';
import type { Lab } from './lab.ts';

const JOBS = 2000;
const STEP_MS = 100;

/** Jobs are added slowly during `changes`, and the rest after them. */
export function withQueue({ cluster }: Lab, changes: () => Promise<void>): Promise<string> {
  const ports = [1, 2, 3].map((id) => cluster.address(id).port);
  return withJobs({ count: JOBS, ports, prefix: '{bull}' }, async ({ allow }) => {
    let allowed = 0;
    const timer = setInterval(() => allow(Math.min(++allowed, JOBS - 1) / JOBS), STEP_MS);
    await changes().finally(() => clearInterval(timer));
    allow(1);
  });
}
