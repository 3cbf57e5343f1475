/** Runs stages in their turns, which stage.ts explains. */
import type { Outcome, Stage, Turn } from './stage.ts';

/** The budgets assume two cores. */
const STAGES_AT_ONCE = 2;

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
  const runTurn = async (turn: Turn, atOnce = 1): Promise<void> => {
    const waiting = stages.filter((stage) => stage.turn === turn);
    const worker = async () => {
      while (waiting.length > 0) await runOne(waiting.shift()!);
    };
    await Promise.all(Array.from({ length: atOnce }, worker));
  };
  await runTurn('shared', STAGES_AT_ONCE);
  await Promise.all([runTurn('alone'), runTurn('background')]);
  await runTurn('last');
  return outcomes;
}

function notRun(stage: Stage): Outcome {
  const output = `The check has not run, because ${stage.after} has failed.`;
  return { stage, passed: 0, failed: 1, seconds: 0, cpuSeconds: 0, output };
}
