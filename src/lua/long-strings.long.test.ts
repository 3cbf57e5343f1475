import { expect, test } from 'vitest';
import { SCRIPT_OUTCOME } from '../core/commands/script-engine.ts';
import { LuaEngine } from './engine.ts';
import { readModule } from './module-file.ts';
import { evaluate } from './testing/evaluate.ts';

const MIB = 2 ** 20;
const LONG = new Uint8Array(40 * MIB);
const longBytesMax = 3 * LONG.length;
/** It replies with the number of strings of 1 MiB that it has made, if its memory holds `wanted` of them. */
const filling = (wanted: number): string =>
  `local t, s = {}, ('y'):rep(1024):rep(1024) for n = 1, ${wanted} do t[n] = n .. s end return #t`;

test('a long argument brings its own memory and fuel, also across a pause', () => {
  const options = { engine: new LuaEngine(readModule), args: [LONG], fuel: 1_000_000 };
  const source = "redis.call('echo', 'a') return #ARGV[1]";
  expect(evaluate(source, { ...options, fuel: 2 ** 30 }).outcome).toBe(
    SCRIPT_OUTCOME.OUT_OF_MEMORY,
  );
  const inPause = () =>
    expect(evaluate('return 1', { engine: options.engine }).reply).toBe(':1\r\n');
  const [straight, paused] = [{}, { inPause }].map((more) =>
    evaluate(source, { ...options, ...more, longBytesMax }),
  );
  expect([straight!.reply, paused!.reply]).toEqual([`:${LONG.length}\r\n`, straight!.reply]);
});

test('a script without a long string keeps its 60 MiB, whatever ran before it or in its pause', () => {
  const engine = new LuaEngine(readModule);
  const options = { engine, longBytesMax, fuel: 2 ** 30 };
  const inPause = () =>
    expect(evaluate(filling(70), { ...options, args: [LONG] }).reply).toBe(':70\r\n');
  const before = evaluate(filling(30), { engine, fuel: 2 ** 30 });
  const { outcome } = evaluate(`redis.call('echo', 'a') ${filling(70)}`, { ...options, inPause });
  expect(outcome).toBe(SCRIPT_OUTCOME.OUT_OF_MEMORY);
  expect(evaluate(filling(70), options).outcome).toBe(SCRIPT_OUTCOME.OUT_OF_MEMORY);
  expect(evaluate(filling(30), options)).toEqual(before);
});
