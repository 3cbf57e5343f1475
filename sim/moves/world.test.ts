import { expect, test } from 'vitest';
import { Streams } from '../world/streams.ts';
import { MOVE_FAULTS } from './faults.ts';
import { Network } from './network.ts';
import { Oracle } from './oracle.ts';
import { Site } from './site.ts';
import { Tool } from './tool.ts';
import { CHAOS_MS, runMoves } from './world.ts';

const run = (seed: string) =>
  runMoves(seed, { faults: MOVE_FAULTS, chaosMs: CHAOS_MS, recorder: null, story: null });

test('moves pass under every fault, and a seed repeats its run', () => {
  const results = ['1', '2', '3', '4'].map(run);
  expect(results.map(({ message }) => message).join('')).toBe('');
  const struck = new Set(results.flatMap(({ faults }) => Object.keys(faults)));
  expect(struck).toEqual(new Set(MOVE_FAULTS));
  expect(run('1')).toEqual(results[0]);
});

test('two operators who go back in opposite directions leave a cluster that takes writes', () => {
  const network = new Network(new Streams('1').stream('opposite'), null);
  const siteOf = (number: number) =>
    new Site({ number, groupCount: 3, featureLevel: 8, clockMs: () => network.nowMs });
  const endings = new Set<number>();
  for (let delayMs = 0; delayMs < 40; delayMs++) {
    const [one, other] = [siteOf(1), siteOf(2)];
    const goBack = (source: Site, target: Site): void => {
      const oracle = new Oracle({
        source: target,
        standbys: [],
        keys: [],
        tokens: new Map(),
      });
      new Tool({ network, oracle, source, target }, { kind: 'go-back' }, 0).start(() => {});
    };
    goBack(one, other);
    network.after(delayMs, () => goBack(other, one));
    network.scheduler.runWhile(() => true, 1000);
    endings.add([one, other].filter(({ isOpen }) => isOpen).length);
  }
  // With two, each has seen the other's seals and has given up.
  expect(endings).toEqual(new Set([1, 2]));
});
