/** Real workers lose no job at a full quota, although another program takes all room as soon as there is any. */
import { until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { connect } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { fill } from './quota.ts';
import { ask, RECOVERY_MS } from './runs.ts';
import { JobQueue } from './workers.ts';

const JOBS = 40;
/** Such a script may use the whole margin. */
const TAKE_ROOM = "#!lua flags=allow-oom\nredis.call('lpush', KEYS[1], string.rep('x', ARGV[1]))";
const SIZES = [30_000, 1000, 50];

export async function usedMargin(fixture: Fixture): Promise<string> {
  const cluster = await fixture.cluster({ flags: ['--quota', '4MiB'] });
  const queues = (['Celery', 'Sidekiq', 'RQ'] as const).map(
    (name) => new JobQueue(fixture, name, cluster.address(1)),
  );
  const [celery, sidekiq, rq] = queues as [JobQueue, JobQueue, JobQueue];
  await Promise.all(queues.map((queue) => queue.prove('first')));
  for (const queue of queues) {
    queue.worker.signal('SIGSTOP');
    for (let job = 0; job < JOBS; job++)
      demand((await queue.add(`flaky-${job}`)) === null, `${queue.name} has not added a job`);
  }
  await fill(cluster, 'LPUSH', 'ballast');
  const other = connect(cluster.address(2));
  fixture.defer(() => other.close());
  const takeRoom = async (): Promise<void> => {
    for (const bytes of SIZES)
      while ((await other.call('EVAL', TAKE_ROOM, '1', 'ballast', `${bytes}`)).kind !== '-');
  };
  await takeRoom();
  const stop = fixture.repeat(takeRoom, 5);
  for (const { worker } of queues) worker.signal('SIGCONT');
  await Promise.all([celery.untilRun(), sidekiq.untilRun()]);
  await stop();
  const waiting = rq.waiting.length;
  await until(
    'there is room again',
    RECOVERY_MS,
    async () => (await ask(cluster, 2, 'DEL', 'ballast')) === '1',
  );
  await rq.untilRun();
  return `Celery ran ${JOBS} tasks, and Sidekiq as many retries. ${waiting} jobs of RQ waited for room, and ran then`;
}
