import { writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { stageOfTest } from '../../runtime/testing/stage.ts';
import { LoneNode } from '../testing/backup-stage.ts';
import { KEYS, refusal, S3Mock } from '../testing/s3-mock.ts';
import { RENEW_WITHIN_MS } from './bucket-client.ts';
import { ASK_EVERY_MS } from './bucket-credentials.ts';

const stage = stageOfTest();
const ROLE = 'arn:aws:iam::123456789012:role/backup';
const keysOf = (id: string) => [`aws_access_key_id = ${id}`, 'aws_secret_access_key = made-up'];
const webIdentity = (s3: S3Mock) => ({
  AWS_ROLE_ARN: ROLE,
  AWS_WEB_IDENTITY_TOKEN_FILE: s3.writeFile('token', 'first'),
});

function stoppedClock() {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  return clock;
}

test('keys in the environment come first, and nobody else is asked', async () => {
  const s3 = await S3Mock.open(stage.directory);
  s3.writeFile('credentials', '[other]', ...keysOf('other'));
  await (await s3.place({}, { ...KEYS, ...webIdentity(s3), AWS_PROFILE: 'other' })).list('');
  expect([s3.signers, s3.asked]).toEqual([['made-up'], []]);
});

test('a user with neither HOME nor a passwd entry can use keys in the environment', async () => {
  const s3 = await S3Mock.open(stage.directory);
  const homedir = vi.spyOn(os, 'homedir').mockImplementation(() => {
    throw new Error('uv_os_homedir returned ENOENT');
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    homedir.mockRestore();
    syncBuiltinESMExports();
  });
  Reflect.deleteProperty(process.env, 'HOME');
  await (await s3.place()).list('');
  expect([s3.signers, s3.asked]).toEqual([['made-up'], []]);
});

test('without credentials, no metadata address is asked', async () => {
  const s3 = await S3Mock.open(stage.directory);
  await expect(s3.place({}, {})).rejects.toThrow(
    /BAD_PLACE.*--s3-credentials container or instance/,
  );
  s3.writeFile('config', '[default]', 'region = eu-west-1');
  await expect((await s3.place({}, {})).list('')).rejects.toThrow(
    /credentials .* from the profile/,
  );
  expect(s3.asked).toEqual([]);
});

test.each(['web-identity', 'container', 'instance'])(
  'the credentials of the %s are kept, and renewed before they expire or when they are refused',
  async (source) => {
    const s3 = await S3Mock.open(stage.directory);
    const clock = stoppedClock();
    const place = await s3.place({}, { ...webIdentity(s3), APEX_S3_CREDENTIALS: source });
    const signersOfList = () => place.list('').then(() => s3.signers.splice(0));
    const first = `${source === 'web-identity' ? 'sts' : source}-1`;
    const newest = () => [...s3.keys].at(-1);
    expect([await signersOfList(), await signersOfList()]).toEqual([[first], [first]]);
    s3.keys.clear();
    s3.lifeMs = 240_000;
    expect(await signersOfList()).toEqual([first, newest()]);
    const short = newest();
    expect(await signersOfList()).toEqual([short]);
    clock.mockReturnValue(ASK_EVERY_MS);
    expect(await signersOfList()).toEqual([newest()]);
    expect(newest()).not.toBe(short);
  },
);

test("a pod's role is found by itself, and its token is read again", async () => {
  const s3 = await S3Mock.open(stage.directory);
  s3.writeFile('config', '[default]', 'defaults_mode = auto', 'use_dualstack_endpoint = true');
  const place = await s3.place({}, webIdentity(s3));
  await place.list('');
  s3.writeFile('token', 'second');
  s3.keys.clear();
  await place.list('');
  expect(s3.asked).toEqual(['sts first', 'sts second']);
});

test("STS is not looked for at the address of Amazon's S3", async () => {
  const s3 = await S3Mock.open(stage.directory);
  const url = 'https://s3.eu-west-1.amazonaws.com';
  // Opening a place sends nothing.
  await s3.place({}, { ...webIdentity(s3), AWS_ENDPOINT_URL: url });
  const { AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_S3 } = process.env;
  expect([AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_S3]).toEqual([undefined, url]);
});

test("a profile's file is read again when its keys have expired", async () => {
  const s3 = await S3Mock.open(stage.directory);
  s3.writeFile('credentials', '[default]', ...keysOf('made-up'));
  const place = await s3.place({}, {});
  await place.list('');
  s3.writeFile('credentials', '[default]', ...keysOf('new'));
  s3.keys.add('new').delete('made-up');
  await place.list('');
  expect(s3.signers).toEqual(['made-up', 'made-up', 'new']);
});

test('a file of credentials in UTF-16 is named as the cause', async () => {
  const s3 = await S3Mock.open(stage.directory);
  const text = ['\ufeff[default]', ...keysOf('made-up')].join('\r\n');
  writeFileSync(s3.writeFile('credentials'), text, 'utf16le');
  await expect(s3.place({}, {})).rejects.toThrow(/credentials looks like UTF-16/);
});

test('a profile can run a program, and assume a role with its keys', async () => {
  const s3 = await S3Mock.open(stage.directory);
  const keys = { Version: 1, AccessKeyId: 'printed', SecretAccessKey: 'made-up' };
  s3.writeFile(
    'config',
    ...['[profile role]', `role_arn = ${ROLE}`, 'source_profile = program', 'defaults_mode = auto'],
    ...[
      '[profile program]',
      `credential_process = cat ${s3.writeFile('keys', JSON.stringify(keys))}`,
    ],
  );
  await (await s3.place({}, { AWS_PROFILE: 'role' })).list('');
  expect([s3.asked, s3.signers]).toEqual([['sts printed'], ['sts-1']]);
});

test.each([
  ['EcsContainer', 'container'],
  ['Ec2InstanceMetadata', 'instance'],
] as const)(
  "a profile's credential_source %s needs the user to name the %s",
  async (value, source) => {
    const s3 = await S3Mock.open(stage.directory);
    s3.writeFile('credentials', '[default]', ...keysOf('made-up'));
    const running = await s3.place({}, {});
    await running.list('');
    s3.writeFile('credentials', '[default]', `role_arn = ${ROLE}`, 'source_profile = base');
    s3.writeFile('config', '[profile base]', `credential_source = ${value}`);
    s3.keys.clear();
    const hint = `the profile base asks a metadata address. Allow it with --s3-credentials ${source}`;
    for (const place of [
      running,
      await s3.place({}, {}),
      await s3.place({ s3Credentials: 'profile' }, {}),
    ]) {
      await expect(place.list('')).rejects.toThrow(hint);
    }
    expect(s3.asked).toEqual([]);
    await (await s3.place({ s3Credentials: source }, {})).list('');
    expect([...new Set(s3.asked), s3.signers.at(-1)]).toEqual([source, `sts ${source}-1`, 'sts-2']);
  },
);

test('a source that is down is tried for ten minutes', async () => {
  const clock = stoppedClock();
  const s3 = await S3Mock.open(stage.directory);
  const place = await s3.place({}, webIdentity(s3));
  await place.list('');
  s3.keys.clear();
  s3.stsAnswer = refusal(400, 'ExpiredTokenException', 'The identity is too old.');
  await expect(place.list('')).rejects.toThrow(/^PLACE_FAILED .*"The identity is too old."/);
  clock.mockReturnValue(RENEW_WITHIN_MS);
  await expect(place.list('')).rejects.toThrow(/^CREDENTIALS_EXPIRED .*"The identity is too old."/);
});

test.each(['ExpiredToken', 'InvalidAccessKeyId'])(
  '`follow` ends if the server answers %s to a token from the environment',
  async (code) => {
    const [s3, node] = [await S3Mock.open(stage.directory), await LoneNode.boot()];
    const { untilEnded } = await node.follow(
      await s3.place({}, { ...KEYS, AWS_SESSION_TOKEN: 'old' }),
    );
    s3.s3Answer = refusal(400, code, 'It is too old.');
    await expect(untilEnded()).rejects.toThrow(/^CREDENTIALS_EXPIRED .*"It is too old."/);
  },
);
