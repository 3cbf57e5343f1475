/**
 * Encrypted backups and archives of two groups, with keys from `age-keygen` and the real `age`.
 * The tests with S3 need rclone.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { zstdDecompressSync } from 'node:zlib';
import { timeInName } from '../../../src/backup/manifest.ts';
import { attempt } from '../../../src/base/attempt.ts';
import { until } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import type { Site } from '../harness/site.ts';
import { IS_SHORT, type Size } from '../harness/size.ts';
import { S3Server } from './s3-server.ts';
import {
  AS_ARCHIVER,
  bootSource,
  bootTarget,
  finish,
  flush,
  type Sites,
  startArchiver,
  timeText,
} from './sites.ts';

/** Every key name, value and tag pattern has this word. */
const SECRET = 'confidential';
const KEYS = Array.from({ length: 8 }, (_, at) => `${SECRET}:${at}:name`);
const ZSTD_MAGIC = Buffer.from('28b52ffd', 'hex');
const FLAGS = ['--groups', '2', '--tag-patterns', `${SECRET}:*:`];

function keyPair(file: string) {
  execFileSync('age-keygen', ['-o', file], { stdio: 'ignore' });
  const key = `${execFileSync('age-keygen', ['-y', file])}`.trim();
  return { key, identity: ['--identity', file] };
}

/** In the short size the source is the target too. */
async function setUp(fixture: Fixture) {
  const { folder } = fixture;
  const pairOf = (name: string) => keyPair(join(folder, name));
  const [first, second, wrong] = [pairOf('first'), pairOf('second'), pairOf('wrong')];
  const recipients = fixture.write('recipients', `# the second key\n${second.key}\n`);
  const encrypt = ['--encrypt-to', first.key, '--encrypt-to', recipients];
  const decrypt = (input: Buffer): Buffer =>
    execFileSync('age', ['--decrypt', ...second.identity], { input, maxBuffer: 1e9 });
  const booting = bootSource(fixture, { size: 1, flags: FLAGS });
  const [source, target] = await Promise.all([booting, IS_SHORT ? booting : bootTarget(fixture)]);
  return { fixture, folder, source, target, first, second, wrong, encrypt, decrypt };
}

type Stage = Awaited<ReturnType<typeof setUp>>;

/** Compression alone can hide a word, so it also looks into every Zstandard frame. */
function showsSecret(bytes: Buffer): boolean {
  for (let at = bytes.indexOf(ZSTD_MAGIC); at >= 0; at = bytes.indexOf(ZSTD_MAGIC, at + 1)) {
    if (attempt(() => zstdDecompressSync(bytes.subarray(at)))?.includes(SECRET)) return true;
  }
  return bytes.includes(SECRET);
}

/** Splits a log file as docs/internals/formats/backup.md describes it. */
function* payloadsIn(bytes: Buffer): Generator<Buffer> {
  const end = bytes.length - 44 - bytes.readUInt32LE(bytes.length - 44);
  for (let at = 12; at < end; at += 8 + bytes.readUInt32LE(at)) {
    yield bytes.subarray(at + 8, at + 8 + bytes.readUInt32LE(at));
  }
}

const write = ({ source }: Sites, value: string) =>
  Promise.all(KEYS.map((key) => source.client.put(key, `${SECRET} ${value}`)));

async function assertRestores(
  { target }: Sites,
  words: readonly string[],
  value: string,
): Promise<void> {
  await flush(target);
  await target.kv(['restore', ...words]);
  for (const key of KEYS) assert.equal(await target.client.get(key), `${SECRET} ${value}`);
}

async function assertRefused(site: Site, words: readonly string[], cause: RegExp): Promise<void> {
  const { status, output } = await site.attempt(words);
  assert.notEqual(status, 0, `kv ${words.join(' ')} has succeeded`);
  assert.match(output, cause);
}

async function ageDecrypts(stage: Stage): Promise<void> {
  const { folder, source, wrong, encrypt, decrypt } = stage;
  const [file, plain] = [join(folder, 'today.apexkv.age'), join(folder, 'plain.apexkv')];
  await write(stage, 'today');
  await source.kv(['backup', 'create', file, ...encrypt], AS_ARCHIVER);
  writeFileSync(plain, decrypt(readFileSync(file)));
  const shown = [file, `${file}.outline`, plain].map((it) => showsSecret(readFileSync(it)));
  assert.deepEqual(shown, [false, false, true]);
  await assertRestores(stage, [plain], 'today');
  if (IS_SHORT) return;
  // The outline that stays beside it is now that of another file.
  execFileSync('age', ['--recipient', wrong.key, '--output', file, plain]);
  await assertRestores(stage, [file, ...wrong.identity], 'today');
}

/** `files` is the folder in which the place's files are. */
async function archive(stage: Stage, place: readonly string[], files: string): Promise<void> {
  const { source, target, first, second, wrong, encrypt, decrypt } = stage;
  const follow = ['backup', 'follow', ...place, '--interval', '200ms', '--snapshot-every', '5m'];
  await write(stage, 'early');
  const crashing = source.start([...follow, ...encrypt], AS_ARCHIVER);
  await crashing.untilSaid(/took the snapshot/);
  await crashing.end('SIGKILL');
  await write(stage, 'wanted');
  const moment = 1000 * Math.ceil(Date.now() / 1000 + 0.5);
  await sleep(moment + 500 - Date.now());
  await assertRefused(source, follow, /BAD_BACKUP_KEY.*--encrypt-to is missing/);
  await assertRefused(source, ['backup', 'create', ...place], /BAD_BACKUP_KEY/);
  const resumed = source.start([...follow, ...encrypt], AS_ARCHIVER);
  const logs = new Set<string>();
  await until('log files are merged', 2 * PATIENCE_MS, async () => {
    await write(stage, 'late');
    const names = readdirSync(files).filter((name) => /-log-.*apexkv$/.test(name));
    for (const name of names) logs.add(name);
    await sleep(300);
    return names.length < logs.size;
  });
  await finish(resumed);
  assert.doesNotMatch(resumed.output, /took the snapshot|BACKUP_GAP/);

  const decryptedKinds = new Set<string>();
  for (const name of readdirSync(files)) {
    const bytes = readFileSync(join(files, name));
    assert(!showsSecret(bytes), `${name} shows a key name or a value`);
    const kind = /-(log|base)-.*apexkv$/.exec(name)?.[1];
    if (kind === undefined) continue;
    const ageFiles = kind === 'log' ? [...payloadsIn(bytes)] : [bytes];
    if (ageFiles.map(decrypt).some(showsSecret)) decryptedKinds.add(kind);
  }
  assert.deepEqual([...decryptedKinds].sort(), ['base', 'log']);

  const [restore, verify] = [
    ['restore', ...place],
    ['backup', 'verify', ...place],
  ];
  const history = ['backup', 'history', ...place, KEYS[3]!];
  await flush(target);
  for (const words of [restore, verify, history]) {
    await assertRefused(target, words, /BACKUP_ENCRYPTED.*--identity is missing/);
  }
  const named = new RegExp(`${first.key.slice(0, 20)}.*only the key of ${wrong.key.slice(0, 20)}`);
  await assertRefused(target, [...restore, ...wrong.identity], named);
  assert.equal(await target.client.count(), 0);
  assert.match((await source.kv(['backup', 'list', ...place])).stdout, /\tfull\t.*\tlog\t/s);
  assert.match((await source.kv([...verify, ...second.identity])).stdout, /^ok: [^\n]*\n$/);
  assert.match((await source.kv([...history, ...first.identity])).stdout, /early.*wanted.*late/s);
  await assertRestores(stage, [...place, ...first.identity, '--at', timeText(moment)], 'wanted');
  await assertRestores(
    stage,
    [...place, ...wrong.identity, ...second.identity, '--match', '*'],
    'late',
  );
}

/** The archiver goes from the first key to a wrong one and back, and then prunes the wrong key's files. */
async function pruning(stage: Stage, place: readonly string[], files: string): Promise<void> {
  const { source, first, wrong } = stage;
  const follow = async (key: string, ...pace: string[]) => {
    const words = [...place, '--interval', '200ms', '--encrypt-to', key];
    const archiver = await startArchiver(source, [...words, ...pace]);
    await write(stage, key);
    return archiver;
  };
  for (const { key } of [first, wrong, first]) await finish(await follow(key));
  const old = readdirSync(files).filter((name) => !name.includes('-head'));
  const archiver = await follow(first.key, '--snapshot-every', '2s', '--keep', '2s');
  await write(stage, 'kept');
  const written = Date.now();
  await until('the old files are pruned', 2 * PATIENCE_MS, async () => {
    await write(stage, 'kept');
    await sleep(300);
    const names = readdirSync(files);
    const hasNewer = names.some((name) => (timeInName(name) ?? 0) > written);
    return hasNewer && !names.some((name) => old.includes(name));
  });
  await finish(archiver);
  assert.match(
    (await source.kv(['backup', 'verify', ...place, ...first.identity])).stdout,
    /^ok: /,
  );
  await assertRestores(stage, [...place, ...first.identity], 'kept');
}

async function multipart(stage: Stage): Promise<void> {
  const { fixture, source, target, first, encrypt } = stage;
  const values = Array.from({ length: 300 }, () => randomBytes(65_536));
  for (const [at, value] of values.entries()) await source.client.put(`big:${at}`, value);
  await write(stage, 'big');
  const place = (await S3Server.open(fixture)).place('big.apexkv.age');
  await source.kv(['backup', 'create', ...place, ...encrypt], AS_ARCHIVER);
  await assertRestores(stage, [...place, ...first.identity], 'big');
  for (const [at, value] of values.entries()) {
    assert(value.equals((await target.client.getBytes(`big:${at}`))!));
  }
}

async function recover(stage: Stage): Promise<void> {
  const { folder, source, first, encrypt, decrypt } = stage;
  await write(stage, 'last');
  await source.cluster.stop();
  const file = join(folder, 'recovered.apexkv');
  await source.kv(['recover', source.cluster.folder, '--to', file, ...encrypt]);
  assert(showsSecret(decrypt(readFileSync(file))));
  await assertRestores(stage, [file, ...first.identity], 'last');
}

function test(name: string, body: (stage: Stage) => Promise<void>, from: Size = 'full'): void {
  systemTest(name, async (fixture) => body(await setUp(fixture)), { from, needs: ['age'] });
}

const inS3 = (body: typeof archive) => async (stage: Stage) => {
  const s3 = await S3Server.open(stage.fixture);
  await body(stage, s3.place('kv'), join(s3.bucket, 'kv'));
};

test('age: the real age decrypts a backup', ageDecrypts, 'short');
test('folder: an archive in a folder shows no key name and no value', (stage) =>
  archive(stage, [join(stage.folder, 'archive')], join(stage.folder, 'archive')));
test('s3: an archive in S3 shows no key name and no value', inS3(archive));
test("pruning: an archiver prunes another key's files", inS3(pruning));
test('parts: a backup in several parts comes back', multipart);
test('recover: the backup of a stopped node is encrypted', recover);
