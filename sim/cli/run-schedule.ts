/**
 * Runs a saved schedule for its regression test. With MUTANT=id in the environment, the mutant is
 * injected and the test must fail.
 */
import { fileURLToPath } from 'node:url';
import { runInThread } from './pool.ts';
import { readScheduleFile, specOf } from './schedule-file.ts';

/** Returns `pass`, or the verdict and its message. */
export async function verdictOf(file: URL): Promise<string> {
  const { MUTANT } = process.env;
  const content = readScheduleFile(fileURLToPath(file));
  const order = { seed: content.seed, spec: specOf(content), view: 'none' as const };
  const { verdict, message } = await runInThread(order, MUTANT ?? null);
  return message === '' ? verdict : `${verdict}: ${message}`;
}
