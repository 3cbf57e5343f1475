/** The runner of checks stops its stages, remembers what has passed, and names what was slow. */
import { appendFileSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextPass } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';

import { Progress } from '../../scripts/checks/progress.ts';
import { runInTurns } from '../../scripts/checks/schedule.ts';
import { type Outcome, runStage, type Stage, statusOf } from '../../scripts/checks/stage.ts';
import { failureText, timeLines } from '../../scripts/checks/summary.ts';

const stageOf = (name: string, line = 'true', more: Partial<Stage> = {}): Stage => ({
  name,
  command: ['sh', '-c', line],
  turn: 'alone',
  report: null,
  ...more,
});

const outcomeOf = (stage: Stage, more: Partial<Outcome> = {}): Outcome => ({
  stage,
  passed: 1,
  failed: 0,
  seconds: 1,
  cpuSeconds: 1,
  output: '',
  ...more,
});

function progressFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-progress-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return join(folder, 'checks', 'full.jsonl');
}

test('a process that a stage leaves behind is killed, so the stage ends', async () => {
  // The process holds the stage's output open for as long as it lives.
  expect(await runStage(stageOf('it', 'sleep 100000 & exit 0'))).toMatchObject({ passed: 1 });
});

test('after a stop, a running stage is cut, and no other starts', async () => {
  const controller = new AbortController();
  const stop = controller.signal;
  const stages = [
    stageOf('quick'),
    stageOf('waiting', 'true', { after: 'endless' }),
    stageOf('endless', 'sleep 100000', { turn: 'background' }),
    stageOf('last', 'true', { turn: 'last' }),
  ];
  const started: string[] = [];
  const run = (stage: Stage): Promise<Outcome> => {
    started.push(stage.name);
    return runStage(stage, { stop });
  };

  const outcomes = await runInTurns(stages, run, {
    stop,
    ended: () => controller.abort('SIGTERM'),
  });

  expect(started.sort()).toEqual(['endless', 'quick']);
  expect(outcomes.map(statusOf)).toEqual(['ok', 'cut']);
});

test('a search that is cut after a finding has failed, and keeps its output', async () => {
  const controller = new AbortController();
  const marker = progressFile().replace('checks/full.jsonl', 'found');
  const line = `echo FAIL seed 7; touch ${marker}; exec sleep 100000`;
  const running = runStage(stageOf('it', line), { stop: controller.signal });
  await expect.poll(() => existsSync(marker), { timeout: 100_000 }).toBe(true);
  // The line was written before the file, so one pass of the event loop reads it.
  await nextPass().then(() => nextPass());
  controller.abort('SIGTERM');
  expect(await running).toMatchObject({ failed: 1, isCut: true, output: 'FAIL seed 7\n' });
});

test('a check whose build has failed does not run, and fails', async () => {
  const stages = [stageOf('build', 'false'), stageOf('user', 'true', { after: 'build' })];
  const stop = new AbortController().signal;
  const outcomes = await runInTurns(stages, runStage, { stop, ended: () => {} });
  expect(outcomes[1]).toMatchObject({ failed: 1, output: expect.stringMatching(/has not run/) });
});

test('the line that repeats a failure has the seed that the check has drawn', () => {
  const stage = stageOf('redis', 'true', { flags: ['--size full'] });
  const output = 'The seed is 42; --seed 42 repeats it.';
  expect(failureText(outcomeOf(stage, { output }))).toContain('-- redis --size full --seed 42\n');
});

test('a later run finds the passes, but no check that has failed since or was skipped', () => {
  const file = progressFile();
  const first = new Progress(file, () => 'abc');
  first.record(outcomeOf(stageOf('good'), { passed: 5 }));
  first.record(outcomeOf(stageOf('broken')));
  first.record(outcomeOf(stageOf('broken'), { passed: 4, failed: 1 }));
  first.record(outcomeOf(stageOf('skipped', 'true', { skipped: 'no cmake' })));
  appendFileSync(file, '\n{"name":"cut by a kill","pas');
  const second = new Progress(file, () => 'def');
  second.record(outcomeOf(stageOf('later')));

  expect(second.passes()).toMatchObject([
    { name: 'good', passed: 5, sources: 'abc' },
    { name: 'later', sources: 'def' },
  ]);
  second.forget();
  expect(second.passes()).toEqual([]);
});

test('a pass after an edit during the run counts for neither of the sources', () => {
  let sources = 'before';
  const progress = new Progress(progressFile(), () => sources);
  sources = 'after';
  progress.record(outcomeOf(stageOf('it')));
  expect(progress.passes()).toMatchObject([{ sources: 'edited during a run' }]);
});

test('the summary names the checks over their budgets, by CPU time in the background', () => {
  const background = { turn: 'background', budgetSeconds: 10 } as const;
  const outcomes = [
    outcomeOf(stageOf('slow', 'true', { budgetSeconds: 10 }), { seconds: 30 }),
    outcomeOf(stageOf('quick', 'true', { budgetSeconds: 10 }), { seconds: 9, cpuSeconds: 18 }),
    outcomeOf(stageOf('waited', 'true', background), { seconds: 500 }),
    outcomeOf(stageOf('costly', 'true', background), { seconds: 500, cpuSeconds: 20 }),
  ];
  expect(timeLines(outcomes)).toEqual([
    'Over their budgets: slow 30 s (10 s), costly 20 s of CPU (10 s)',
  ]);
});
