import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { TestAuthority } from '../../runtime/testing/certificates.ts';
import { stageOfTest } from '../../runtime/testing/stage.ts';
import { KEYS, refusal, S3Mock } from '../testing/s3-mock.ts';
import { partBytes } from './bucket.ts';
import type { Place } from './place.ts';

const MIB = 1024 * 1024;
const stage = stageOfTest();

async function expectToWork(place: Place): Promise<void> {
  await place.write('file', [Buffer.from('hello')]);
  expect(await place.list('f')).toMatchObject([{ name: 'file', bytes: 5 }]);
  expect(`${await place.read('file', 1, 99)}`).toBe('ello');
  await place.remove('file');
  expect(await place.read('file', 0, 1)).toBe(null);
}

test('a bucket with Object Lock takes a file, and one that is gone can be removed again', async () => {
  const place = await (await S3Mock.open(stage.directory)).place();
  await expectToWork(place);
  await place.remove('file');
});

test.each([
  [
    [7, 7, 5, 20],
    [16, 16, 7],
  ],
  [[32], [16, 16]],
])('chunks of %j MiB become parts of %j MiB, as R2 wants them', async (sizes, parts) => {
  const s3 = await S3Mock.open(stage.directory);
  const chunks = sizes.map((size) => randomBytes(size * MIB));
  await (await s3.place()).write('file', chunks);
  expect(s3.partSizes.map((bytes) => bytes / MIB)).toEqual(parts);
  expect(s3.objects.get('file')!.bytes.equals(Buffer.concat(chunks))).toBe(true);
});

test('parts are equal for 78 GiB, and 10,000 of them hold 859 GiB', () => {
  const sizes = Array.from({ length: 10_000 }, (_, at) => partBytes(at + 1) / MIB);
  const gibOf = (some: number[]) => Math.floor(some.reduce((sum, size) => sum + size) / 1024);
  expect([gibOf(sizes.filter((size) => size === sizes[0])), gibOf(sizes)]).toEqual([78, 859]);
});

test('a store that wants virtual hosts gets them, at once if the user says so', async () => {
  const s3 = await S3Mock.open(stage.directory);
  s3.wantsVirtualHosts = true;
  const s3Endpoint = s3.url.replace('127.0.0.1', 'localhost');
  await expectToWork(await s3.place({ s3Endpoint, s3VirtualHosts: true }));
  expect(s3.signers.splice(0)).toHaveLength(5);
  await expectToWork(await s3.place({ s3Endpoint }));
  expect(s3.signers).toHaveLength(6);
  await expect(s3.place({}, { APEX_S3_VIRTUAL_HOSTS: 'on' })).rejects.toThrow(/with a name/);
});

test.each(['use_dualstack_endpoint', 'use_fips_endpoint'])(
  "%s in AWS's config does not get in the way",
  async (setting) => {
    const s3 = await S3Mock.open(stage.directory);
    s3.writeFile('config', '[default]', `${setting} = true`);
    await expectToWork(await s3.place({ s3Endpoint: s3.url }, { ...KEYS, AWS_ENDPOINT_URL: '' }));
  },
);

test.each([
  [
    refusal(400, 'InvalidRequest', 'Not\nlike this.'),
    'PLACE_FAILED',
    'InvalidRequest (HTTP 400) "Not like this."',
  ],
  [
    refusal(404, 'NoSuchBucket', 'No.'),
    'BAD_PLACE',
    'NoSuchBucket (HTTP 404) "No.". Create the bucket first',
  ],
  [[413, '<html><h1>Too large</h1><hr></html>'], 'PLACE_FAILED', 'HTTP 413 "Too large"'],
  [[403, 'blocked by the proxy'], 'PLACE_FAILED', 'HTTP 403 "blocked by the proxy"'],
  [[405], 'PLACE_FAILED', 'HTTP 405'],
] as const)('an error quotes the server: %j', async (answer, code, cause) => {
  const s3 = await S3Mock.open(stage.directory);
  s3.s3Answer = answer;
  const detail = `cannot remove s3://backups/file: ${cause}`;
  await expect((await s3.place()).remove('file')).rejects.toMatchObject({ code, detail });
});

test('a private authority is trusted when it is named, and no variable turns the check off', async () => {
  const [own, other] = await Promise.all(
    ['own', 'other'].map((name) => TestAuthority.create(join(stage.directory, name), name)),
  );
  const s3 = await S3Mock.open(stage.directory, await own!.server());
  for (const flags of [{}, { s3Ca: other!.ca }]) {
    const place = await s3.place(flags, { ...KEYS, NODE_TLS_REJECT_UNAUTHORIZED: '0' });
    await expect(place.list('')).rejects.toThrow(/certificate.*authority with --s3-ca/);
  }
  const misnamed = { s3Ca: own!.ca, s3Endpoint: s3.url.replace('127.0.0.1', 's3.localhost') };
  await expect((await s3.place(misnamed)).list('')).rejects.toThrow(/altnames/);
  expect(s3.signers).toEqual([]);
  await expectToWork(await s3.place({ s3Ca: own!.ca }));
  await expectToWork(await s3.place({}, { AWS_CA_BUNDLE: own!.ca }));
  await expect(s3.place({ s3Ca: 'missing.crt' })).rejects.toThrow(/BAD_PLACE.*no such file/);
});
