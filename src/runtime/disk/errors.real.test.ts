import { mkdirSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { failure } from '../../base/errors.ts';
import { chooseImplementation } from '../native/choice.ts';
import { good } from '../testing/cluster.ts';
import { stageOfTest } from '../testing/stage.ts';
import { DiskErrors } from './errors.ts';

const stage = stageOfTest();

function after(...codes: (keyof typeof constants.errno)[]): DiskErrors {
  const errors = new DiskErrors('/data');
  for (const code of codes) {
    const error = Object.assign(new Error(code), { code, errno: -constants.errno[code] });
    errors.record({ kind: 'sync', file: 'a' }, error);
  }
  return errors;
}

const FLUSH = failure('DISK_FAILED', 'EIO in a flush');

test.for([
  ['EACCES', 'DATA_DIR_UNWRITABLE', 'permission denied)'],
  ['EPERM', 'DATA_DIR_UNWRITABLE', 'operation not permitted)'],
  ['EMFILE', 'DISK_FAILED', 'too many open files); raise the limit on open files (ulimit -n)'],
  ['EIO', 'DISK_FAILED', 'i/o error); test or replace the disk'],
  ['EISDIR', 'DISK_FAILED', 'illegal operation on a directory)'],
] as const)('%s is named, with its file, as %s', ([errno, code, rest]) => {
  expect(after(errno).explain(FLUSH)).toEqual({
    code,
    detail: `${errno} in a flush (/data/a: ${rest}`,
  });
});

test('a later error of another kind does not hide the cause', () => {
  expect(after('EACCES', 'ENOENT', 'ENOSPC').explain(FLUSH).detail).toMatch(/^EACCES /);
});

test('a failure that names no error gets the last one', () => {
  const { detail } = after('ENOENT', 'EACCES').explain(failure('DISK_FAILED', 'a cannot be read'));
  expect(detail).toBe('a cannot be read (/data/a: permission denied)');
});

test('other failures stay as they are', () => {
  const damaged = failure('WAL_DAMAGED', 'a bad checksum');
  expect(after('EACCES').explain(damaged)).toBe(damaged);
  expect(after().explain(FLUSH)).toBe(FLUSH);
});

// Not a permission error, because root never gets one.
test.for(['node', null] as const)('a node ends with the real error (--disk: %s)', async (wish) => {
  const path = join(stage.directory, 'apex-1', 'wal-next.tmp');
  mkdirSync(path, { recursive: true });
  await stage.boot(1, { disk: good(chooseImplementation('--disk', wish)) });
  const detail = `EISDIR in create of a new segment (${path}: illegal operation on a directory)`;
  expect(await stage.members[0]!.daemon.ended).toMatchObject({ failure: { detail } });
});
