/** Temporary folders that remove themselves. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, onTestFinished } from 'vitest';

function folderUntil(atEnd: (remove: () => void) => void): string {
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-'));
  atEnd(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** It is removed after the running test. */
export const folderOfTest = (): string => folderUntil(onTestFinished);

/** It is removed after all tests of the file or the group. */
export const folderOfAll = (): string => folderUntil(afterAll);
