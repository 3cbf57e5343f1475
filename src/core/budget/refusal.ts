/**
 * How code deep inside a parser or a job gives up on its input.
 *
 * 1. A refusal undoes nothing, so code refuses only before its command has changed a key.
 * 2. The command or the tool that started the work turns the refusal into a value. One that reached
 *    the engine would stop the node, like any other exception.
 */
import type { Job } from './job.ts';

/** Its message is the text of an error reply, or a phrase that says how an input is damaged. */
export class Refusal extends Error {}

export function refuse(text: string): never {
  throw new Refusal(text);
}

/** Returns the text of a caught refusal. Any other error is a bug, and is thrown again. */
export function refusalOf(error: unknown): string {
  if (error instanceof Refusal) return error.message;
  throw error;
}

/** Returns the result of the job, or the text of its refusal. */
export function* orRefusal<Result>(job: Job<Result>): Job<Result | string> {
  try {
    return yield* job;
  } catch (error) {
    return refusalOf(error);
  }
}

/** Runs a job that has no result. Returns the text of its refusal, or null. */
export function* refusalIn(job: Job): Job<string | null> {
  return (yield* orRefusal(job)) ?? null;
}
