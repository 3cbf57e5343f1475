import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { expect, onTestFinished, test } from 'vitest';

import { checkNamed } from '../../scripts/checks/lists.ts';
import { runStage, statusOf } from '../../scripts/checks/stage.ts';
import { stageOf } from '../../scripts/checks/stages.ts';

test.each([
  [400, 'ok', /^$/],
  [401, 'warn', /long\.ts: 401 lines/],
  [600, 'warn', /long\.ts: 600 lines/],
  [601, 'FAIL', /long\.ts: 601 lines \(the limit is 600\)/],
])('npm test marks a file of %i lines "%s"', async (lines, status, output) => {
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-size-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'long.ts'), '\n'.repeat(lines));
  const stage = stageOf(checkNamed('file-sizes')!, 'short');

  const outcome = await runStage({ ...stage, command: [...stage.command, folder] });

  expect([statusOf(outcome), outcome.failed]).toEqual([status, status === 'FAIL' ? 1 : 0]);
  expect(outcome.output).toMatch(output);
});
