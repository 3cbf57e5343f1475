import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { stageOfTest } from '../../runtime/testing/stage.ts';
import { KEYS, S3Mock } from '../testing/s3-mock.ts';
import { locate } from './place.ts';

const stage = stageOfTest();

test.each([
  ['s3://bucket', 's3://bucket/', null],
  ['s3://bucket/a/b', 's3://bucket/a/b/', null],
  ['s3://bucket/a/b.apexkv', 's3://bucket/a/', 'b.apexkv'],
  ['new/folder', 'new/folder', null],
  ['new/folder.d/', 'new/folder.d/', null],
  ['new/file.bak', 'new', 'file.bak'],
])('%s is in %s', async (text, folder, name) => {
  await S3Mock.open(stage.directory);
  Object.assign(process.env, KEYS);
  const { place, file } = await locate(text, {});
  expect([place.pathOf(''), file]).toEqual([folder, name]);
});

test('S3 has no default endpoint, and there is no other kind of bucket', async () => {
  const s3 = await S3Mock.open(stage.directory);
  await expect(s3.place({}, { AWS_ENDPOINT_URL: '' })).rejects.toThrow(/needs --s3-endpoint/);
  await expect(locate('gs://bucket', {})).rejects.toThrow(/BAD_PLACE/);
});

test('a file is private, and appears whole or not at all', async () => {
  const folder = join(stage.directory, 'new', 'folder');
  const { place } = await locate(folder, {});
  await place.write('file', [Buffer.from('old')]);
  function* broken() {
    yield Buffer.from('new');
    throw new Error('the node has failed');
  }
  await expect(place.write('file', broken())).rejects.toThrow('the node has failed');
  expect(readdirSync(folder)).toEqual(['file']);
  expect(`${await place.read('file', 1, 9)}`).toBe('ld');
  expect(statSync(join(folder, 'file')).mode & 0o077).toBe(0);
});
