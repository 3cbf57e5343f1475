/** The verdict of a queue's load, with queues that keep or break their promise. */
import { expect, test } from 'vitest';
import { type Outcomes, openJobs } from './jobs.ts';

/** `deliver` gets each job in place of a server and its workers. */
const open = (deliver: (job: number, outcomes: Outcomes) => void, left = 0) =>
  openJobs(async (outcomes) => {
    const add = async (job: number) => deliver(job, outcomes);
    return { producers: [add, add], countJobs: async () => left, close: async () => {} };
  }, 5);

test('each run adds its own number of jobs, and ends when they are done', async () => {
  const seen: number[] = [];
  const load = await open((job, { done }) => {
    seen.push(job);
    done(job);
  });
  await load.send(3);
  await load.send(2);
  expect(seen).toEqual([1, 2, 3, 4, 5]);
});

test('a job that is lost fails the run', async () => {
  const load = await open((job, { done }) => job !== 2 && done(job));
  await expect(load.send(3)).rejects.toThrow('jobs that were not done: 1');
});

test('a job that is done twice does not make up for a lost one', async () => {
  const load = await open((job, { done }) => done(job === 3 ? 1 : job));
  await expect(load.send(3)).rejects.toThrow('job 1 was done twice');
});

test('a job that stays in the server fails the run', async () => {
  const load = await open((job, { done }) => done(job), 1);
  await expect(load.send(3)).rejects.toThrow('the server still has 1');
});
