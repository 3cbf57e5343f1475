import { expect, test } from 'vitest';
import { NO_OVERRIDES } from './run.ts';
import { WHOLE_SCHEDULE } from './schedule.ts';
import { configOfSeed, featuresOf } from './seed-config.ts';
import { isDenseSeed, rowFor } from './sorts.ts';
import { TROUBLES } from './troubles.ts';

const hundredFrom = (first: bigint): string[] =>
  Array.from({ length: 100 }, (_, at) => `${first + BigInt(at)}`);

test('the seeds of CI are wide, and four in five of the later ones are dense', () => {
  expect(hundredFrom(1n).slice(0, 12).filter(isDenseSeed)).toEqual([]);
  expect(hundredFrom(2n ** 63n).filter(isDenseSeed)).toHaveLength(80);
});

test.each([13n, 7_301n, 2n ** 63n])(
  '100 seeds from %s have every trouble and every main workload',
  (first) => {
    const seeds = hundredFrom(first).filter(isDenseSeed);
    for (const trouble of TROUBLES)
      expect(seeds.filter((seed) => rowFor(seed, TROUBLES) === trouble).length).toBeGreaterThan(1);
    const drawn = seeds.flatMap((seed) => configOfSeed(seed, true, NO_OVERRIDES).workloads);
    expect(drawn).toEqual(
      expect.arrayContaining([
        'connections',
        'cache',
        'calls',
        'search',
        'queues',
        'mixed',
        'scripts',
        'watches',
        'etcd',
      ]),
    );
  },
);

test('each trouble meets several main workloads', () => {
  const seeds = [13n, 113n, 213n].flatMap(hundredFrom).filter(isDenseSeed);
  const own = seeds.filter((seed) => rowFor(seed, TROUBLES) === TROUBLES[0]);
  const mains = own.map((seed) => configOfSeed(seed, true, NO_OVERRIDES).workloads[0]);
  expect(new Set(mains).size).toBeGreaterThan(3);
});

test('a schedule turns off workloads and features of nodes, and leaves the rest as drawn', () => {
  const configs = hundredFrom(13n).map(
    (seed) => [seed, configOfSeed(seed, true, NO_OVERRIDES)] as const,
  );
  const [seed, whole] = configs.find(([, config]) => featuresOf(config).length === 3)!;
  const schedule = { ...WHOLE_SCHEDULE, off: [whole.workloads[0]!, 'cold-values'] };
  const shrunk = configOfSeed(seed, true, { ...NO_OVERRIDES, schedule });
  expect(shrunk.workloads).toEqual(whole.workloads.slice(1));
  expect(featuresOf(shrunk)).toEqual(['paused-commands', 'frequent-snapshots']);
  expect(shrunk.world).toEqual(whole.world);
});
