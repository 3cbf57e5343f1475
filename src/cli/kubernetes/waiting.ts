import { setTimeout as sleep } from 'node:timers/promises';
import { asFailure, CommandError } from '../../client/access.ts';
import { escapeControls } from '../../terminal/quoting.ts';
import { ifPassing, newProgressLine } from '../member/waiting.ts';
import type { Plan } from './plan.ts';

const POLL_MS = 1000;

/**
 * Repeats `attempt` while it returns a string, which says what it waits for, or while the cluster is
 * unavailable. So the attempt must be harmless to repeat.
 */
export async function waitFor<Result>(
  { waitSeconds }: Plan,
  attempt: () => Promise<Result>,
): Promise<Exclude<Result, string>> {
  const giveUpAt = performance.now() + 1000 * waitSeconds;
  const show = newProgressLine();
  for (; ; await sleep(POLL_MS)) {
    const result = await attempt().catch((error) => {
      const failure = asFailure(error);
      return (failure.code === 'UNCERTAIN' ? failure : ifPassing(error)).detail;
    });
    if (typeof result !== 'string') return result as Exclude<Result, string>;
    if (performance.now() >= giveUpAt) throw new CommandError('ROLLOUT_STALLED', result);
    show(`waiting: ${escapeControls(result)}`);
  }
}
