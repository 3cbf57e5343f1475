import { afterEach, expect, test } from 'vitest';
import { HOLDINGS } from '../core/apply/features.ts';
import { Progress } from '../terminal/progress.ts';
import { Account, PARTS, wordOfPart } from './account.ts';
import { runTransfer } from './failure.ts';
import { carriageOf, PATHS } from './paths.ts';

afterEach(() => {
  process.exitCode = undefined;
});

async function ending(tool: (account: Account) => void) {
  const lines: string[] = [];
  const progress = new Progress({ write: (text) => lines.push(text.trimEnd()) });
  await runTransfer(async (account) => void tool(account), new Account(progress));
  return { status: process.exitCode, lines };
}

test('an item of the inventory that the tool forgets makes the status 1', async () => {
  const { status, lines } = await ending((account) => {
    account.allow();
    for (const name of ['database 0', 'database 20']) account.expect('databases', name);
    account.bring('databases', 'database 0');
  });
  expect(status).toBe(1);
  expect(lines).toEqual([
    'database 20 was not copied',
    'error: the result is not whole. Missing or changed: databases (1). To accept that, add --allow-missing databases',
  ]);
});

test('a flag accepts only the gaps that it names, and they are still printed', async () => {
  const accepted = await ending((account) => {
    account.allow(['keys']);
    account.miss({ part: 'keys', text: 'skipped a' });
    account.miss({ part: 'module data', text: 'skipped b', isAccepted: true });
  });
  expect(accepted).toEqual({ status: 0, lines: ['skipped a', 'skipped b'] });
  const other = await ending((account) => {
    account.allow(['keys']);
    account.miss({ part: 'leased keys', text: null, count: null });
  });
  expect(other.status).toBe(1);
  expect(other.lines[0]).toMatch(/\(number unknown\).* --allow-missing keys,leased-keys$/);
});

test('many gaps of one part are all counted, and hide no gap of another part', async () => {
  const { lines } = await ending((account) => {
    for (let at = 0; at < 1000; at++) account.miss({ part: 'keys', text: `skipped ${at}` });
    account.miss({ part: 'users', text: 'skipped ada' });
  });
  expect(lines.slice(20)).toEqual([
    'further gaps in keys are only counted',
    'skipped ada',
    'error: the result is not whole. Missing or changed: keys (1000), users (1).',
  ]);
});

test('each part has a word of its own for the flag', () => {
  expect(new Set(PARTS.map(wordOfPart)).size).toBe(PARTS.length);
  for (const part of PARTS) expect(wordOfPart(part)).toMatch(/^[a-z-]+$/);
});

test('no path that copies a whole source leaves out keys or indexes without a gap', () => {
  for (const path of Object.values(PATHS).filter((it) => it !== PATHS.undo)) {
    for (const holding of HOLDINGS.filter(({ isData }) => isData))
      expect(carriageOf(path, holding)).not.toBe('apart');
  }
});
