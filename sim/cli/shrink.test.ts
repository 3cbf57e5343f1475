import { expect, test } from 'vitest';
import {
  type NemesisFault,
  type NemesisFaultKind,
  type Schedule,
  WHOLE_SCHEDULE,
  WORKLOADS,
} from '../run/schedule.ts';
import { reportWithoutRun, type SeedReport } from './report.ts';
import { Shrinker } from './shrink.ts';

const strike = (kind: NemesisFaultKind, ordinal: number): NemesisFault => ({
  name: `${kind} ${ordinal}`,
  kind,
  timeMs: ordinal * 10,
});

const STRIKES: readonly NemesisFault[] = [
  ...Array.from({ length: 20 }, (_, at) => strike('crash', at + 1)),
  ...Array.from({ length: 9 }, (_, at) => strike('pause', at + 1)),
];

/** A fake run: its faults, and the checker that fails. */
function run(schedule: Schedule, failing: (names: readonly string[]) => string | null): SeedReport {
  const strikes = STRIKES.filter(({ name, kind }) => {
    if (schedule.off.includes(kind)) return false;
    return schedule.strikes === null || schedule.strikes.includes(name);
  });
  const checker = failing(strikes.map(({ name }) => name));
  const workloads = WORKLOADS.filter((name) => !schedule.off.includes(name));
  const shape = { nodes: 3, clients: 6, keys: 10, safetyMs: 900, workloads, features: [] };
  const report = {
    ...reportWithoutRun('1', 'violation', 'x'),
    strikes,
    shape,
    simulatedMs: 900,
    sinceMs: 400,
  };
  return checker === null ? { ...report, verdict: 'pass', checker } : { ...report, checker };
}

/** The fake run has no fault `clog`, so turning that off changes nothing. */
const configurationOf = (schedule: Schedule): string =>
  JSON.stringify({ ...schedule, off: schedule.off.filter((it) => it !== 'clog').sort() });

async function shrunk(failing: (schedule: Schedule, names: readonly string[]) => string | null) {
  const tryOne = async (schedule: Schedule): Promise<SeedReport> =>
    run(schedule, (names) => failing(schedule, names));
  const trials = { run: tryOne, configurationOf };
  return new Shrinker(await tryOne(WHOLE_SCHEDULE), trials, () => {}).shrink();
}

test('removes exactly what the failure does not need', async () => {
  const needed = ['crash 7', 'crash 13', 'pause 2'];
  const { schedule } = await shrunk(({ off, clients }, names) => {
    const isEnough =
      needed.every((name) => names.includes(name)) &&
      !off.includes('loss') &&
      !off.includes('registers');
    return isEnough && (clients ?? 6) >= 2 ? 'liveness' : null;
  });
  expect(schedule.strikes).toEqual(needed);
  expect(schedule.off).not.toContain('loss');
  expect(schedule.off).toContain('duplicate');
  expect(schedule.off).not.toContain('crash');
  expect(schedule).toMatchObject({ clients: 2, keys: 1 });
});

test('ignores failures of other checkers', async () => {
  const { schedule, report } = await shrunk((_, names) => {
    if (names.includes('crash 3') && names.includes('pause 1')) return 'liveness';
    return names.includes('crash 3') ? 'linearizable' : null;
  });
  expect(report.checker).toBe('liveness');
  expect(schedule.strikes).toEqual(['crash 3', 'pause 1']);
});

test('removes all faults if the failure needs none', async () => {
  const { schedule } = await shrunk(() => 'liveness');
  expect(schedule.off).toContain('crash');
  expect(schedule.strikes ?? []).toEqual([]);
});

test('keeps only the workloads and the features that the failure needs', async () => {
  const needed = ['cache', 'calls', 'cold-values'];
  const { schedule, report } = await shrunk(({ off }) =>
    needed.some((name) => off.includes(name)) ? null : 'liveness',
  );
  expect(report.shape!.workloads).toEqual(['cache', 'calls']);
  expect(schedule.off).toContain('paused-commands');
});

test('ends the faults where the difference began', async () => {
  expect((await shrunk(() => 'liveness')).schedule.safetyMs).toBe(401);
});

test('runs no configuration twice', async () => {
  const ran: string[] = [];
  const { runs } = await shrunk((schedule, names) => {
    ran.push(configurationOf(schedule));
    return names.includes('crash 3') && !schedule.off.includes('etcd') ? 'liveness' : null;
  });
  expect(new Set(ran).size).toBe(ran.length);
  expect(runs).toBe(ran.length - 1);
});
