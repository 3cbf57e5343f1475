import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LOCK_FILE } from './data-directory.ts';

// Root may write any file, so the child drops its privileges.
const OPEN = `
  const { openDataDirectory } = await import(process.argv[1]);
  if (process.getuid() === 0) process.setuid(65534);
  console.log(JSON.stringify(openDataDirectory(process.argv[2], 1)));`;

test('a lock file that cannot be written is refused, because it would lock nothing', () => {
  const parent = fs.mkdtempSync(join(tmpdir(), 'apex-kv-'));
  onTestFinished(() => fs.rmSync(parent, { recursive: true }));
  const directory = join(parent, 'apex-1');
  fs.mkdirSync(directory);
  for (const path of [parent, directory]) fs.chmodSync(path, 0o777);
  fs.writeFileSync(join(directory, LOCK_FILE), '', { mode: 0o444 });
  const module = join(import.meta.dirname, 'data-directory.ts');
  const words = ['--input-type=module', '-e', OPEN, module, '.'];
  const output = execFileSync(process.execPath, words, { cwd: parent, encoding: 'utf8' });
  expect(JSON.parse(output)).toEqual({
    code: 'DATA_DIR_UNWRITABLE',
    detail: expect.stringContaining(`${LOCK_FILE}: EACCES`),
  });
});
