/** Runs stages in their turns, which stage.ts explains. The budgets assume two cores. */
import type { Outcome, Stage, Turn } from './stage.ts';

/**
 * Returns the outcomes in the order in which the stages ended. After `stop`, no stage starts. A
 * stage whose build has failed does not run, because it would test an older build.
 */
export async function runInTurns(
  stages: readonly Stage[],
  run: (stage: Stage) => Promise<Outcome>,
  { stop, ended }: { stop: AbortSignal; ended: (outcome: Outcome) => void },
): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  const ends = new Map(stages.map(({ name }) => [name, Promise.withResolvers<Outcome | null>()]));
  const runOne = async (stage: Stage): Promise<void> => {
    const build = stage.after === undefined ? null : await ends.get(stage.after)?.promise;
    const outcome = stop.aborted ? null : build?.failed ? notRun(stage) : await run(stage);
    if (outcome !== null) {
      outcomes.push(outcome);
      ended(outcome);
    }
    ends.get(stage.name)!.resolve(outcome);
  };
  const waiting = Map.groupBy(stages, (stage) => stage.turn);
  /** Several calls for one turn share its stages. */
  const work = async (turn: Turn): Promise<void> => {
    const queue = waiting.get(turn) ?? [];
    while (queue.length > 0) await runOne(queue.shift()!);
  };
  await Promise.all([work('shared'), work('shared')]);
  // The core that the foreground frees at its end goes to the background.
  await Promise.all([work('alone').then(() => work('background')), work('background')]);
  await work('last');
  return outcomes;
}

function notRun(stage: Stage): Outcome {
  const output = `The check has not run, because ${stage.after} has failed.`;
  return { stage, passed: 0, failed: 1, seconds: 0, cpuSeconds: 0, output };
}
