/**
 * `npm run bench -- profile`: where a single node spends its CPU under PUTs.
 *
 * V8's sampling profiler runs from the node's start, so the figures include a little boot time.
 * Shares are relative to the non-idle samples.
 */
import { globSync, readFileSync } from 'node:fs';
import { defineBenchmark } from '../driver/benchmark.ts';
import { scratchFolder, start } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { KV_MIXES, sendKv } from '../driver/loads.ts';
import { nodes } from '../driver/nodes.ts';
import { tableOf } from '../driver/table.ts';
import { selfTimes } from './cpu-profile.ts';

const FLAGS = { ...flag.SHAPE, rows: flag.integer('functions to show', 20, [1, 1000]) };

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  await using cleanup = new AsyncDisposableStack();
  const folder = scratchFolder(cleanup);
  const nodeFlags = ['--cpu-prof', '--cpu-prof-dir', folder];
  const node = cleanup.use(await start(nodes('one node', { nodeFlags })));
  await sendKv(node, flags, KV_MIXES.PUT);
  // Node writes the profile when it exits. The launcher's bundler may have left another one.
  await node[Symbol.asyncDispose]();
  const [file] = globSync(`${folder}/CPU.*.${node.pids[0]}.0.*.cpuprofile`);
  if (file === undefined) throw new Error('the node left no profile');
  const functions = selfTimes(JSON.parse(readFileSync(file, 'utf8'))).slice(0, flags.rows);
  const text = tableOf([
    ['FUNCTION', 'SHARE', 'WHERE'],
    ...functions.map(({ name, where, share }) => [name, `${(100 * share).toFixed(1)} %`, where]),
  ]);
  return { text, json: { functions }, isPassed: true };
});
