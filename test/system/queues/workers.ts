/**
 * Real workers of five job queues, with their default settings (test/redis-clients/workers).
 *
 * Each program finds the store in REDIS_URL. Its worker prints `ran JOB` for each job. Its producer adds
 * a job for each line of its input, and answers with a line that starts with `added` or `refused`.
 */
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Address } from '../../../src/client/address.ts';
import { until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { type CommandLine, output, REPOSITORY, type Started } from '../harness/programs.ts';
import { demand } from '../harness/verdict.ts';
import { CLIENTS, installPackages, installPinned } from '../redis/install.ts';

const SOURCES = join(CLIENTS, 'workers');
const BUILT = join(REPOSITORY, 'build/queue-workers');
const PYTHON = join(BUILT, 'python');
const ASYNQ = join(BUILT, 'asynq');
/** RQ doubles its pause between two attempts to connect, up to a minute. */
const RECOVERY_MS = 120_000;

/** The command lines of the worker and of the producer. */
// biome-ignore format: a table
const PROGRAMS = {
  BullMQ: [[process.execPath, 'bullmq-jobs.mjs', 'work'], [process.execPath, 'bullmq-jobs.mjs']],
  Celery: [['python3', '-m', 'celery', '-A', 'celery_jobs', 'worker'], ['python3', 'celery_jobs.py']],
  RQ: [['python3', join(PYTHON, 'bin/rq'), 'worker'], ['python3', 'rq_jobs.py']],
  Sidekiq: [['sidekiq', '-r', './sidekiq_jobs.rb'], ['ruby', 'sidekiq_jobs.rb']],
  asynq: [[ASYNQ, 'work'], [ASYNQ]],
} satisfies Record<string, readonly [CommandLine, CommandLine]>;

export type ProgramName = keyof typeof PROGRAMS;
export const PROGRAM_NAMES = Object.keys(PROGRAMS) as ProgramName[];

export async function installWorkers(): Promise<void> {
  const build = ['go', 'build', '-buildvcs=false', '-ldflags=-s -w', '-o', ASYNQ, '.'];
  await Promise.all([
    installPackages(),
    installPython(),
    output(build, { cwd: join(SOURCES, 'asynq') }),
  ]);
}

export function installPython(): Promise<void> {
  return installPinned(join(SOURCES, 'requirements.txt'), PYTHON);
}

/** One program's worker and producer. */
export class JobQueue {
  readonly name: ProgramName;
  worker: Started;
  readonly #startWorker: () => Started;
  readonly #producer: Started;
  readonly #answers: AsyncIterator<string>;
  readonly #added: string[] = [];
  #lastAdding: Promise<unknown> = Promise.resolve();

  /** `more` has further variables for the environment of both. RQ_QUEUES names the queues of RQ's worker. */
  constructor(
    fixture: Fixture,
    name: ProgramName,
    { host, port }: Address,
    more: { RQ_QUEUES?: string; VISIBILITY_SECONDS?: string } = {},
  ) {
    const url = `redis://${host}:${port}/0`;
    const python = { PYTHONPATH: PYTHON, PYTHONDONTWRITEBYTECODE: '1' };
    const options = {
      cwd: SOURCES,
      env: { ...python, ...more, REDIS_URL: url, RQ_REDIS_URL: url },
    };
    this.name = name;
    const queues = (name === 'RQ' && more.RQ_QUEUES?.split(' ')) || [];
    this.#startWorker = () => fixture.start([...PROGRAMS[name][0], ...queues], options);
    this.worker = this.#startWorker();
    this.#producer = fixture.start(PROGRAMS[name][1], { ...options, input: null });
    this.#answers = createInterface(this.#producer.child.stdout)[Symbol.asyncIterator]();
  }

  replaceWorker(): void {
    this.worker = this.#startWorker();
  }

  /** Returns the producer's error, or null if the job was added. */
  add(job: string): Promise<string | null> {
    const adding = this.#lastAdding.then(async () => {
      this.#producer.child.stdin.write(`${job}\n`);
      const { value: answer } = await this.#answers.next();
      demand(answer !== undefined, `the producer of ${this.name} has ended`);
      if (answer === 'added') this.#added.push(job);
      return answer === 'added' ? null : answer;
    });
    this.#lastAdding = adding;
    return adding;
  }

  /** The jobs that were added and have not run. */
  get waiting(): string[] {
    const ran = new Set(this.worker.output.match(/(?<=ran )\S+/g));
    return this.#added.filter((job) => !ran.has(job));
  }

  /** Waits until this job has run, or all jobs. It fails if the worker exits. */
  async untilRun(job: string | null = null): Promise<void> {
    await until(`${this.name} runs ${job ?? 'all jobs'}`, RECOVERY_MS, async () => {
      const { isRunning, output: log } = this.worker;
      demand(isRunning, `the worker of ${this.name} has exited:\n${log.slice(-2000)}`);
      return job === null ? this.waiting.length === 0 : !this.waiting.includes(job);
    });
  }

  /** Adds the job, again if that is refused, and waits until it has run. */
  async prove(job: string): Promise<void> {
    await until(
      `${this.name} adds ${job}`,
      RECOVERY_MS,
      async () => (await this.add(job)) === null,
    );
    await this.untilRun(job);
  }
}
