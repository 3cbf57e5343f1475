import { expect, test } from 'vitest';
import { latin1Bytes } from '../../commands/arguments.ts';
import { MarkedJobs } from './marks.ts';

test('a job keeps its text, or its edges, after its source has changed', () => {
  const jobs = new MarkedJobs();
  const add = (text: string, isAwaited: boolean): void => {
    const source = latin1Bytes(`--${text}--`);
    jobs.add({ source, at: 2, bytes: text.length }, isAwaited);
    source.fill(0);
  };
  const [short, long] = ['{"jid":"a"}', `{"args":"${'x'.repeat(5000)}","jid":"b"}`];
  add(long, false);
  add(short, true);
  const edges = long.slice(0, 512) + long.slice(-512);
  expect(jobs.findById(short)).toMatchObject({ text: short, bytes: short.length, isAwaited: true });
  add('job-1234', false);
  expect(jobs.findByTokens('rq job-1234')).toMatchObject({ text: 'job-1234' });
  expect(jobs.findById(long)).toMatchObject({ text: edges, bytes: long.length, isAwaited: false });
});
