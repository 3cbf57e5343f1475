import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { makeTemporaryFolder } from './temporary-folder.ts';

test('a missing folder is passed over, and named if no other is left', () => {
  using parent = mkdtempDisposableSync(join(tmpdir(), 'apex-kv-'));
  const missing = join(parent.path, 'missing');
  expect(dirname(makeTemporaryFolder('a-', [missing, parent.path]))).toBe(parent.path);
  expect(() => makeTemporaryFolder('a-', [missing])).toThrow(/missing: ENOENT.*TMPDIR/);
});
