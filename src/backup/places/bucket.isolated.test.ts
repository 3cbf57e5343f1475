import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { TestAuthority } from '../../runtime/testing/certificates.ts';
import { stageOfTest } from '../../runtime/testing/stage.ts';
import { type Answer, KEYS, refusal, S3Mock } from '../testing/s3-mock.ts';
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
  expect(s3.signers.splice(0)).toHaveLength(7);
  await expectToWork(await s3.place({ s3Endpoint }));
  expect(s3.signers).toHaveLength(8);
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

const PAGE: Answer = [200, '<!doctype html><html><body>We will be back soon.</body></html>'];
const LARGE = [Buffer.alloc(16 * MIB, 1), Buffer.from('end')];
const stored = (text: string) => ({ bytes: Buffer.from(text), storedAt: 0 });

test('a web page with status 200 is neither a write, nor a removal, nor a listing', async () => {
  const s3 = await S3Mock.open(stage.directory);
  const place = await s3.place();
  s3.s3Answer = PAGE;
  const acts = [
    place.write('a', [Buffer.from('hello')]),
    place.write('b', LARGE),
    place.remove('c'),
    place.list(''),
  ];
  const cause = /PLACE_FAILED .* HTTP 200 "We will be back soon." is no whole answer of S3/;
  await Promise.all(acts.map((act) => expect(act).rejects.toThrow(cause)));
});

test('an error in a body of status 200 is retried, whatever follows its last tag', async () => {
  const s3 = await S3Mock.open(stage.directory);
  const [, error] = refusal(200, 'InternalError', 'Try again.');
  const failures: Answer[] = [[200, `<?xml version="1.0"?>\n  ${error}\n`]];
  s3.intercept = (request) => (/^POST .*uploadId/.test(request) ? (failures.pop() ?? null) : null);
  await (await s3.place()).write('file', LARGE);
  expect([failures, s3.objects.get('file')!.bytes.length]).toEqual([[], 16 * MIB + 3]);
});

test.each([true, false])(
  'a change that the store acknowledges but does not show fails (the key may read: %s)',
  async (mayRead) => {
    const s3 = await S3Mock.open(stage.directory);
    const place = await s3.place();
    s3.objects.set('old', stored(mayRead ? 'HELLO' : 'older')).set('kept', stored('x'));
    s3.intercept = (request, body) => {
      if (/^GET \w/.test(request)) return mayRead ? null : refusal(403, 'AccessDenied', 'No.');
      if (request.startsWith('PUT short')) s3.objects.set('short', stored(`${body}`.slice(0, -1)));
      if (request.startsWith('PUT long')) s3.objects.set('long', stored(`${body}!`));
      if (/^POST .*uploadId/.test(request)) return [200, '<CompleteMultipartUploadResult/>'];
      return /^(PUT (lost|short|long|old)|DELETE kept)/.test(request) ? [200] : null;
    };
    const write = (name: string) => place.write(name, [Buffer.from(mayRead ? 'hello' : 'hello!')]);
    await Promise.all([
      write('good').then(() => place.remove('good')),
      expect(write('lost')).rejects.toThrow(/reported success, but does not have the file/),
      expect(place.write('parts', LARGE)).rejects.toThrow(/but does not have the file/),
      ...['short', 'long', 'old'].map((name) =>
        expect(write(name)).rejects.toThrow(/its file is not the \d bytes that were sent/),
      ),
      expect(place.remove('kept')).rejects.toThrow(/cannot remove .* still has the file/),
    ]);
  },
);

test('a write that a second archiver has replaced at once is sent again', async () => {
  const s3 = await S3Mock.open(stage.directory);
  const others = [stored('other')];
  s3.intercept = (request) => {
    if (request.startsWith('GET head') && others.length > 0) s3.objects.set('head', others.pop()!);
    return null;
  };
  await (await s3.place()).write('head', [Buffer.from('mine')]);
  expect(`${s3.objects.get('head')!.bytes}`).toBe('mine');
});

test('a server that ignores a range still gives the bytes that were asked for', async () => {
  const s3 = await S3Mock.open(stage.directory);
  s3.s3Answer = [200, 'hello'];
  expect(`${await (await s3.place()).read('file', 1, 3)}`).toBe('el');
});

test.each([1, 2] as const)('a listing of version %i is read to its end', async (version) => {
  const s3 = await S3Mock.open(stage.directory);
  s3.listingVersion = version;
  const names = [...'abcdefghijkl'];
  for (const name of names) s3.objects.set(name, stored(name));
  expect((await (await s3.place()).list('')).map(({ name }) => name)).toEqual(names);
});

const ROW = '<Contents><Key>a</Key><Size>1</Size></Contents>';
const MORE = '<IsTruncated>true</IsTruncated>';

test.each([
  ['repeats its page', `<ListBucketResult>${MORE}${ROW}</ListBucketResult>`],
  [
    'repeats its token',
    `<ListBucketResult>${MORE}<NextContinuationToken>t</NextContinuationToken></ListBucketResult>`,
  ],
  ['breaks off', `<ListBucketResult><IsTruncated>false</IsTruncated>${ROW}`],
  ['is empty', ''],
  ['is another document', '<Status>fine</Status>'],
])('a listing that %s fails', async (_, body) => {
  const s3 = await S3Mock.open(stage.directory);
  s3.s3Answer = [200, body];
  await expect((await s3.place()).list('')).rejects.toThrow(/PLACE_FAILED cannot list/);
});
