/** A transfer that ends at the quota says how many keys it has written. A node plays Redis. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { restoreMatching } from '../backup/restore/match.ts';
import { LoneNode, Transcript } from '../backup/testing/backup-stage.ts';
import * as importing from '../cli/import.ts';
import { newProgram, runProgram } from '../cli/program.ts';

const quotaBytes = 60_000;
/** Small values still fit after a large one has been refused. */
const PAIRS = Array.from({ length: 2500 }, (_, at) => [
  `key:${at}`,
  'x'.repeat(at % 50 ? 9 : 5000),
]);

async function filledNode(): Promise<LoneNode> {
  const node = await LoneNode.boot();
  await Promise.all(PAIRS.map(([key, value]) => node.run(['SET', key!, value!, 'EX', 9999])));
  return node;
}

function fileOf(target: LoneNode, name: string, lines: string[]): string {
  writeFileSync(join(target.directory, name), lines.join('\n'));
  return join(target.directory, name);
}

const SOURCES = {
  Redis: async () => `redis://${(await filledNode()).hostPort}`,
  CSV: (target: LoneNode) => fileOf(target, 'keys.csv', ['key,value', ...PAIRS.map(String)]),
  JSON: (target: LoneNode) =>
    fileOf(
      target,
      'keys.jsonl',
      PAIRS.map(([key, value]) => JSON.stringify({ key, value })),
    ),
};

test.each([
  ['Redis', 1],
  ['CSV', 4],
  ['JSON', 1],
] as const)('an import from %s into %d groups', async (source, groupCount) => {
  const target = await LoneNode.boot({ quotaBytes, groupCount });
  const words = ['import', await SOURCES[source](target), '--nodes', target.hostPort];
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => {
    write.mockRestore();
    process.exitCode = undefined;
  });
  await runProgram(newProgram([importing]), words);
  const said = write.mock.calls.map(([chunk]) => chunk).join('');
  const stored = await target.run('DBSIZE');
  expect(said).toContain(`ed ${stored} keys; it is safe to import again\nerror: `);
  expect(said).toContain('the quota is used up');
});

test('a restore of some keys', async () => {
  const [plan, target] = [await (await filledNode()).backUp(), await LoneNode.boot({ quotaBytes })];
  const [progress, pattern] = [new Transcript(), Buffer.from('*')];
  const choices = { pattern, database: null, overwrites: false, isDryRun: false, move: null };
  const job = { plan, account: progress.account, target: target.asTarget(), ...choices };
  await expect(restoreMatching(job)).rejects.toThrow('the quota is used up');
  const stored = await target.run('DBSIZE');
  expect(progress.lines).toContain(`wrote ${stored} keys; it is safe to restore again`);
});
