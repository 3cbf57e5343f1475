/**
 * Encrypted backups and archives of two groups, with keys from `age-keygen` and the real `age`.
 *
 *   node test/system/backup/encrypted.ts [--short]
 *
 * --short only lets `age` decrypt a backup. The rest needs rclone.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { zstdDecompressSync } from 'node:zlib';
import { timeInName } from '../../../src/backup/manifest.ts';
import { attempt } from '../../../src/base/attempt.ts';
import { until } from '../harness/cluster.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { ARCHIVER, Site, timeText } from './lab.ts';
import { S3Server } from './s3-server.ts';

/** Every key name, value and tag pattern has this word. */
const SECRET = 'confidential';
const KEYS = Array.from({ length: 8 }, (_, at) => `${SECRET}:${at}:name`);
const ZSTD_MAGIC = Buffer.from('28b52ffd', 'hex');

demand(spawnSync('age', ['--version']).status === 0, 'age is missing. Install the package age.');
const isShort = process.argv.includes('--short');
const folder = mkdtempSync(join(tmpdir(), 'apex-kv-encrypted-'));

function keyPair(name: string) {
  const file = join(folder, name);
  execFileSync('age-keygen', ['-o', file], { stdio: 'ignore' });
  const key = `${execFileSync('age-keygen', ['-y', file])}`.trim();
  return { key, identity: ['--identity', file] };
}

const [first, second, wrong] = [keyPair('first'), keyPair('second'), keyPair('wrong')];
writeFileSync(join(folder, 'recipients'), `# the second key\n${second.key}\n`);
const ENCRYPT = ['--encrypt-to', first.key, '--encrypt-to', join(folder, 'recipients')];

const decrypt = (input: Buffer): Buffer =>
  execFileSync('age', ['--decrypt', ...second.identity], { input, maxBuffer: 1e9 });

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

const flags = ['--groups', '2', '--tag-patterns', `${SECRET}:*:`];
const source = await Site.boot(join(folder, 'source'), 1, flags);
const target = isShort ? source : await Site.boot(join(folder, 'target'), 1);
const s3 = isShort ? null : await S3Server.open(join(folder, 's3'));

const write = (value: string) =>
  Promise.all(KEYS.map((key) => source.client.put(key, `${SECRET} ${value}`)));

async function assertRestores(words: readonly string[], value: string): Promise<void> {
  await target.flush();
  await target.kv(['restore', ...words]);
  for (const key of KEYS) assert.equal(await target.client.get(key), `${SECRET} ${value}`);
}

async function assertRefused(site: Site, words: readonly string[], cause: RegExp): Promise<void> {
  const { status, out, complaints } = await site.attempt(words);
  assert.notEqual(status, 0, `kv ${words.join(' ')} has succeeded`);
  assert.match(out + complaints, cause);
}

async function ageDecrypts(): Promise<void> {
  const [file, plain] = [join(folder, 'today.apexkv.age'), join(folder, 'plain.apexkv')];
  await write('today');
  await source.kv(['backup', 'create', file, ...ENCRYPT], ARCHIVER);
  writeFileSync(plain, decrypt(readFileSync(file)));
  const shown = [file, `${file}.outline`, plain].map((it) => showsSecret(readFileSync(it)));
  assert.deepEqual(shown, [false, false, true]);
  await assertRestores([plain], 'today');
  if (isShort) return;
  // The outline that stays beside it is now that of another file.
  execFileSync('age', ['--recipient', wrong.key, '--output', file, plain]);
  await assertRestores([file, ...wrong.identity], 'today');
}

/** `files` is the folder in which the place's files are. */
async function archive(place: readonly string[], files: string): Promise<void> {
  const follow = ['backup', 'follow', ...place, '--interval', '200ms', '--snapshot-every', '5m'];
  await write('early');
  const crashing = source.start([...follow, ...ENCRYPT], ARCHIVER);
  await crashing.untilSaid(/took the snapshot/);
  crashing.signal('SIGKILL');
  await crashing.ended;
  await write('wanted');
  const moment = 1000 * Math.ceil(Date.now() / 1000 + 0.5);
  await sleep(moment + 500 - Date.now());
  await assertRefused(source, follow, /BAD_BACKUP_KEY.*--encrypt-to is missing/);
  await assertRefused(source, ['backup', 'create', ...place], /BAD_BACKUP_KEY/);
  const resumed = source.start([...follow, ...ENCRYPT], ARCHIVER);
  const logs = new Set<string>();
  await until('log files are merged', 2 * PATIENCE_MS, async () => {
    await write('late');
    const names = readdirSync(files).filter((name) => /-log-.*apexkv$/.test(name));
    for (const name of names) logs.add(name);
    await sleep(300);
    return names.length < logs.size;
  });
  await resumed.finish();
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
  await target.flush();
  for (const words of [restore, verify, history]) {
    await assertRefused(target, words, /BACKUP_ENCRYPTED.*--identity is missing/);
  }
  const named = new RegExp(`${first.key.slice(0, 20)}.*only the key of ${wrong.key.slice(0, 20)}`);
  await assertRefused(target, [...restore, ...wrong.identity], named);
  assert.equal(await target.count(), 0);
  assert.match(await source.kv(['backup', 'list', ...place]), /\tfull\t.*\tlog\t/s);
  assert.match(await source.kv([...verify, ...second.identity]), /^ok: [^\n]*\n$/);
  assert.match(await source.kv([...history, ...first.identity]), /early.*wanted.*late/s);
  await assertRestores([...place, ...first.identity, '--at', timeText(moment)], 'wanted');
  await assertRestores([...place, ...wrong.identity, ...second.identity, '--match', '*'], 'late');
}

/** The archiver goes from the first key to a wrong one and back, and then prunes the wrong key's files. */
async function pruning(place: readonly string[], files: string): Promise<void> {
  const follow = async (key: string, ...pace: string[]) => {
    const words = ['backup', 'follow', ...place, '--interval', '200ms', '--encrypt-to', key];
    const archiver = source.start([...words, ...pace], ARCHIVER);
    await archiver.untilSaid(/took the snapshot/);
    await write(key);
    return archiver;
  };
  for (const { key } of [first, wrong, first]) await (await follow(key)).finish();
  const old = readdirSync(files).filter((name) => !name.includes('-head'));
  const archiver = await follow(first.key, '--snapshot-every', '2s', '--keep', '2s');
  await write('kept');
  const written = Date.now();
  await until('the old files are pruned', 2 * PATIENCE_MS, async () => {
    await write('kept');
    await sleep(300);
    const names = readdirSync(files);
    const hasNewer = names.some((name) => (timeInName(name) ?? 0) > written);
    return hasNewer && !names.some((name) => old.includes(name));
  });
  await archiver.finish();
  assert.match(await source.kv(['backup', 'verify', ...place, ...first.identity]), /^ok: /);
  await assertRestores([...place, ...first.identity], 'kept');
}

async function multipart(): Promise<void> {
  const values = Array.from({ length: 300 }, () => randomBytes(65_536));
  for (const [at, value] of values.entries()) await source.client.put(`big:${at}`, value);
  await write('big');
  const place = s3!.place('big.apexkv.age');
  await source.kv(['backup', 'create', ...place, ...ENCRYPT], ARCHIVER);
  await assertRestores([...place, ...first.identity], 'big');
  for (const [at, value] of values.entries()) {
    assert(value.equals((await target.client.getBytes(`big:${at}`))!));
  }
}

async function recover(): Promise<void> {
  await write('last');
  await source.cluster.stop();
  const file = join(folder, 'recovered.apexkv');
  await source.kv(['recover', join(folder, 'source'), '--to', file, ...ENCRYPT]);
  assert(showsSecret(decrypt(readFileSync(file))));
  await assertRestores([file, ...first.identity], 'last');
}

const CHECKS = Object.entries({
  'age decrypts a backup': ageDecrypts,
  'an archive in a folder': () => archive([join(folder, 'archive')], join(folder, 'archive')),
  'an archive in S3': () => archive(s3!.place('kv'), join(folder, 's3/buckets/backups/kv')),
  'pruning in S3': () => pruning(s3!.place('pruned'), join(folder, 's3/buckets/backups/pruned')),
  'a backup in several parts': multipart,
  'a backup of a stopped node': recover,
});

let [passed, failed] = [0, 0];
try {
  await source.addArchiver();
  for (const [name, check] of isShort ? CHECKS.slice(0, 1) : CHECKS) {
    await check();
    console.log(`ok  ${name}`);
    passed++;
  }
} catch (error) {
  failed++;
  console.log(`FAILED; the logs are in ${folder}`, error);
}
await Promise.all([s3?.stop(), ...[...new Set([source, target])].map((site) => site.close())]);
if (failed === 0) rmSync(folder, { recursive: true });
console.log(`${passed} passed, ${failed} failed`);
process.exit(failed);
