import { expect, test } from 'vitest';
import { FarBehind, NEW, slowFiles } from '../../../sim/scenarios/far-behind.ts';
import type { LogLine } from '../../runtime/log/log.ts';
import { ProgressLog } from './progress.ts';

/** Looks at the follower after each of its turns until `isDone`. A turn counts as `turnMs`. */
function follow(it: FarBehind, turnMs: number, isDone: () => boolean) {
  const lines: LogLine[] = [];
  const notes: string[] = [];
  const info = (line: LogLine): void => void lines.push(line);
  const progress = new ProgressLog(it.scenario.state(it.late), { info });
  let now = 0;
  it.afterTurns(() => {
    now += turnMs;
    progress.look(now);
    notes.push(...progress.notes);
    return isDone();
  });
  expect(progress.notes).toEqual([]);
  const steps = [...new Set(lines.map(({ step, event }) => step ?? event))];
  return { lines, notes, steps };
}

const hasCaughtUp =
  ({ scenario, late, leader }: FarBehind) =>
  (): boolean =>
    scenario.replica(late)?.store.appliedIndex === scenario.log(leader).lastIndex;

test('a catch-up reports each step, with figures that grow', () => {
  const it = new FarBehind();
  it.fallBehind();
  const { lines, notes, steps } = follow(it, 5000, hasCaughtUp(it));
  const ofSnapshot = ['receive-snapshot', 'verify-snapshot', 'free-state', 'load-snapshot'];
  expect(steps.filter((step) => step !== 'apply-log')).toEqual([...ofSnapshot, 'node.caught-up']);
  for (const name of ofSnapshot.slice(1)) {
    const shares = lines
      .filter(({ step }) => step === name)
      .map(({ done, total }) => Number(done) / Number(total));
    expect(shares).toEqual(shares.toSorted((left, right) => left - right));
    expect(shares.at(-1)).toBeGreaterThan(shares[0]!);
    expect(shares.at(-1)).toBeLessThanOrEqual(1);
  }
  expect(notes.at(-1)).toMatch(/^progress: loading a snapshot, 9\d% \([\d.]+ KiB of [\d.]+ KiB\)$/);
});

test.each([
  [1000, ['read-log', 'load-snapshot', 'apply-log', 'node.caught-up']],
  [1, []],
])('a start whose turns take %i ms reports %j', (turnMs, expected) => {
  const it = new FarBehind({ turnWorkMax: 20_000 });
  it.write(NEW);
  it.scenario.powerCycle([it.late]);
  expect(follow(it, turnMs, hasCaughtUp(it)).steps).toEqual(expected);
});

test('a follower that keeps up with writes reports nothing', () => {
  const it = new FarBehind();
  const { scenario, late, group } = it;
  const lines: LogLine[] = [];
  const progress = new ProgressLog(scenario.state(late), { info: (line) => void lines.push(line) });
  slowFiles(scenario, late, { segment: 40 });
  for (let second = 0; second < 6; second++) {
    scenario.appendEntry('none');
    scenario.until(() => group.raft.commitIndex > group.store.appliedIndex);
    progress.look(1000 * second);
    scenario.converge();
  }
  expect(lines).toEqual([]);
});
