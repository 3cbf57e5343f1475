/** The check `backup-encrypted` has the commands, S3 and the real `age`. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import {
  generateHybridIdentity,
  generateX25519Identity,
  identityToRecipient,
} from 'age-encryption';
import { expect, test, vi } from 'vitest';
import { folderOfAll } from '../../runtime/testing/folders.ts';
import { BackupError } from '../failure.ts';
import { findArchives } from '../finding.ts';
import { writeFull } from '../full.ts';
import { listLogs } from '../log-file.ts';
import { replicaAt } from '../replica.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from '../testing/backup-stage.ts';
import { type Archiver, VirtualCluster } from '../testing/virtual-archive.ts';
import { planAt, planLatest } from '../timeline.ts';
import { verifyArchive } from '../verify.ts';
import { type KeyFlags, keysOf } from './keys.ts';
import { demandRecipients } from './plain-guard.ts';
import { decryptablePlan } from './plan.ts';

const PACE = { intervalMs: 1000, snapshotEveryMs: 16_000, keepMs: 1e9 };

const folder = folderOfAll();

function fileWith(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

async function keyPair(name: string, generate = generateX25519Identity) {
  const secret = await generate();
  const file = fileWith(name, `# a comment\r\n${secret}\r\n`);
  return { secret, file, key: await identityToRecipient(secret) };
}

const [one, two] = [await keyPair('one'), await keyPair('two')];

/** The same files, as a command with these flags sees them. */
const seenWith = async ({ files }: MemoryPlace, flags: KeyFlags): Promise<MemoryPlace> =>
  Object.assign(new MemoryPlace(), { files }, await keysOf(flags));

const faultsIn = async (place: MemoryPlace, ...identity: string[]) =>
  verifyArchive(await archiveIn(await seenWith(place, { identity })), new Transcript());

async function indexAt(place: MemoryPlace, ms: number, ...identity: string[]): Promise<number> {
  const archive = await archiveIn(await seenWith(place, { identity }));
  const { groups } = await decryptablePlan(planAt(archive, ms, null), new Transcript());
  return (await replicaAt(archive, groups[0]!, new Transcript())).state.appliedIndex;
}

/** A plain archive of one group, which `follow` continues with only a public key. */
async function open(pace = PACE) {
  const place = new MemoryPlace();
  await (await (await LoneNode.boot()).follow(place)).stop();
  const cluster = await VirtualCluster.of(place);
  const follow = async (key: string) =>
    cluster.follow(pace, await seenWith(place, { encryptTo: [key] }));
  const run = async (archiver: Archiver, ticks: number): Promise<void> => {
    for (let tick = 0; tick < ticks; tick++) {
      cluster.advance(pace.intervalMs);
      await archiver.tick();
    }
  };
  return { place, cluster, follow, run };
}

test('an archive is resumed, merged and pruned without a private key', async () => {
  const { place, cluster, follow, run } = await open({ ...PACE, keepMs: 20_000 });
  await run(await follow(one.key), 20);
  const archiver = await follow(one.key);
  expect(archiver.writer.base).not.toBe(null);
  await run(archiver, 62);
  const { fulls, logs } = await archiveIn(place);
  const outlines = [...place.files.keys()].filter((name) => name.endsWith('.outline'));
  expect(fulls).toHaveLength(2);
  expect(outlines).toEqual(fulls.map(({ name }) => `${name}.outline`));
  expect(logs.length).toBeLessThan(18);
  expect(await faultsIn(place, one.file)).toEqual([]);
  expect(await indexAt(place, cluster.now - 19_000, one.file)).toBe(cluster.position(0).index - 19);
  await expect(cluster.follow(PACE)).rejects.toThrow(/BAD_BACKUP_KEY .*--encrypt-to is missing/);
});

test('merges of overlapping files keep the time of an entry with an early stamp', async () => {
  const { place, cluster, follow, run } = await open();
  const archivers = [await follow(one.key), await follow(one.key)] as const;
  cluster.advance(1000, cluster.now + 100);
  for (const archiver of archivers) await archiver.tick();
  const quiet = cluster.position(0);
  cluster.advance(1000, cluster.now - 500);
  for (let tick = 0; tick < 28; tick++) await run(archivers[tick % 2]!, 1);
  for (const [ms, entries] of [
    [-1, 0],
    [0, 1],
    [9000, 9],
  ] as const) {
    expect(await indexAt(place, quiet.time + ms, one.file)).toBe(quiet.index + entries);
  }
  expect(await faultsIn(place, one.file)).toEqual([]);
});

test('after a change of keys, a plan names the key that only a log file needs', async () => {
  const { place, cluster, follow, run } = await open();
  await run(await follow(one.key), 22);
  const [change, archiver] = [cluster.position(0), await follow(two.key)];
  expect(archiver.writer.base, 'a snapshot is due at once').toBe(null);
  await run(archiver, 30);
  const archive = await archiveIn(await seenWith(place, { identity: [one.file] }));
  await expect(
    decryptablePlan(planAt(archive, change.time + 2000, null), new Transcript()),
  ).rejects.toThrow(new RegExp(`BACKUP_ENCRYPTED .*-log-.* to ${two.key.slice(0, 20)}`));
  expect(await indexAt(place, change.time - 1000, one.file)).toBe(change.index - 1);
  expect(await indexAt(place, change.time + 2000, one.file, two.file)).toBe(change.index + 2);
  expect(await indexAt(place, cluster.now, two.file)).toBe(change.index + 30);
  const around = (await listLogs(archive, 0)).filter(
    ({ index, after }) => index > change.index - 6 && after < change.index + 15,
  );
  expect(around, 'each side of the change is merged').toHaveLength(2);
  expect(await faultsIn(place, one.file, two.file)).toEqual([]);
  await expect(faultsIn(place, two.file)).rejects.toThrow(/BACKUP_ENCRYPTED/);
});

test('after a return to an earlier key, later moments need only that key', async () => {
  const { place, cluster, follow, run } = await open();
  await run(await follow(one.key), 18);
  await run(await follow(two.key), 1);
  expect((await follow(one.key)).writer.base, 'only the log has the other key').toBe(null);
  await run(await follow(two.key), 18);
  await run(await follow(one.key), 2);
  const archiver = await follow(one.key);
  expect(archiver.writer.base, 'the head has the earlier key again').toBe(null);
  await run(archiver, 18);
  expect((await follow(one.key)).writer.base).not.toBe(null);
  expect(await indexAt(place, cluster.now, one.file)).toBe(cluster.position(0).index);
});

test('a plain backup is not added to a place with encrypted ones, of whatever cluster', async () => {
  const { place, follow, run } = await open();
  const demand = (file: string | null, where = place) => demandRecipients({ place: where, file });
  await demand(null);
  await run(await follow(one.key), 18);
  for (const file of [null, 'today.apexkv'])
    await expect(demand(file)).rejects.toThrow(/BAD_BACKUP_KEY .*--allow-plain/);

  const single = await seenWith(new MemoryPlace(), { encryptTo: [one.key] });
  await (await LoneNode.boot()).backUp(single);
  await demand(null, single);
  const withoutKeys = await seenWith(single, {});
  for (const hasOutline of [true, false]) {
    expect(single.files.has('full.apexkv.outline')).toBe(hasOutline);
    for (const file of [null, 'full.apexkv', 'beside.apexkv'])
      await expect(demand(file, withoutKeys)).rejects.toThrow(/full.apexkv is encrypted/);
    single.files.delete('full.apexkv.outline');
  }
});

test('a folder shows an encrypted backup of any name, and no file of another program', async () => {
  const place = await seenWith(new MemoryPlace(), { encryptTo: [one.key] });
  await (await LoneNode.boot()).backUp(place);
  for (const [name, bytes] of [...place.files]) {
    place.files.delete(name);
    place.files.set(name.replace('.apexkv', '.apexkv.age'), bytes);
  }
  place.files.set('other.apexkv.age', place.files.get('full.apexkv.age')!);
  expect(await findArchives({ place, file: null })).toMatchObject([
    { fulls: [{ name: 'full.apexkv.age' }], unreadable: [] },
  ]);
});

test('the scan of a backup without its outline and the check of keys show progress', async () => {
  const { place, follow, run } = await open();
  await run(await follow(one.key), 20);
  const { name, bytes } = (await archiveIn(place)).fulls.at(-1)!;
  place.files.delete(`${name}.outline`);
  const progress = new Transcript();
  const show = vi.spyOn(progress, 'show');
  const location = { place: await seenWith(place, { identity: [one.file] }), file: null };
  const [archive] = await findArchives(location, '', progress);
  expect(show).toHaveBeenCalledWith(`scanning ${name}`, bytes, bytes, expect.any(Function));
  await decryptablePlan(planLatest(archive!), progress);
  expect(show).toHaveBeenCalledWith(expect.stringMatching(/^checking/), 1, expect.any(Number));
});

test('groups are read in any order, and damage anywhere in a backup or its outline is a fault', async () => {
  const node = await LoneNode.boot({ groupCount: 3 });
  for (let at = 0; at < 12; at++) await node.run(['SET', `key:${at}`, randomBytes(20_000)]);
  const place = await seenWith(new MemoryPlace(), { encryptTo: [one.key] });
  await node.backUp(place);
  const full = (await archiveIn(await seenWith(place, { identity: [one.file] }))).fulls[0]!;
  const read = (group: number) => buffer(full.read(full.manifest.groups[group]!));
  const sections = [await read(1), ...(await Promise.all([read(0), read(2)]))];
  expect(Buffer.concat(sections).length).toBeGreaterThan(240_000);
  for (const { hash, sha256 } of full.manifest.groups) {
    expect(`${place.files.get('full.apexkv.outline')}`).not.toMatch(
      new RegExp(`${hash}|${sha256}`),
    );
  }
  for (const [name, bytes] of [...place.files]) {
    const flips = [0, 50, 150, bytes.length >> 1, bytes.length - 30, bytes.length - 1].map((at) =>
      Buffer.from(bytes.with(at, bytes[at]! ^ 1)),
    );
    for (const wrong of [...flips, bytes.subarray(0, -1), bytes.subarray(0, 30)]) {
      place.files.set(name, wrong);
      expect(await faultsIn(place, one.file)).toEqual([expect.stringContaining(`${name} `)]);
    }
    place.files.set(name, bytes);
  }
  place.files.delete('full.apexkv.outline');
  expect(await faultsIn(place, one.file)).toEqual([]);
  const locked = await archiveIn(await seenWith(place, { identity: [two.file] }));
  expect(() => planLatest(locked)).toThrow(/BACKUP_ENCRYPTED .* to another key/);
});

test("a node's failure passes through the encryption, and leaves no file", async () => {
  const place = await seenWith(new MemoryPlace(), { encryptTo: [one.key] });
  const failure = new BackupError('UNAVAILABLE', 'the node is gone');
  const job = { place, name: 'full.apexkv', cluster: 'a', origin: 'create', groups: 1 } as const;
  await expect(writeFull(job, () => Promise.reject(failure))).rejects.toBe(failure);
  expect(place.files.size).toBe(0);
});

test('a post-quantum key works, but not beside a classic one', async () => {
  const { key, file } = await keyPair('hybrid', generateHybridIdentity);
  await expect(keysOf({ encryptTo: [one.key, key] })).rejects.toThrow('both be post-quantum');
  const { recipients, identities } = await keysOf({ encryptTo: [key], identity: [file] });
  expect(identities!.labels).toEqual(recipients!.labels);
  expect(await identities!.decrypt(await recipients!.encrypt(Uint8Array.of(7)))).toEqual(
    Uint8Array.of(7),
  );
});

test.each<[string, KeyFlags]>([
  ['is not a public key', { encryptTo: [one.key, two.key.slice(0, -1)] }],
  ['cannot read the file ""', { encryptTo: [''] }],
  ['finds no key', { encryptTo: [fileWith('empty', '# nobody\n')] }],
  ['takes a public key', { encryptTo: [one.secret] }],
  ['is a private key', { encryptTo: [one.file] }],
  ['takes the name of a file', { identity: [one.secret] }],
  ['is not a private key', { identity: [fileWith('cut', one.secret.slice(0, -1))] }],
  ['is itself encrypted', { identity: [fileWith('locked', 'age-encryption.org/v1\n')] }],
])('a bad key is refused with "%s", and no private key is shown', async (cause, flags) => {
  const error = await keysOf(flags).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'BAD_BACKUP_KEY', detail: expect.stringContaining(cause) });
  expect(error.message).not.toMatch(/AGE-SECRET/i);
});
