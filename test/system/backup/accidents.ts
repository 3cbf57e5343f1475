/** A FLUSHALL by mistake, a damaged archive, and a lost quorum. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { rangeInName } from '../../../src/backup/manifest.ts';
import { until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { IS_SHORT, sized } from '../harness/size.ts';
import { finish, flush, grant, leaderOf, type Sites, startArchiver, timeText } from './sites.ts';

const logsIn = (archive: string): string[] =>
  readdirSync(archive)
    .filter((name) => rangeInName(name) !== null)
    .sort();

export async function mistake(fixture: Fixture, { source }: Sites): Promise<string> {
  const { client } = source;
  const archive = join(fixture.folder, 'mistake');
  const follower = await startArchiver(source, [archive, '--interval', '100ms']);
  const names = Array.from({ length: sized(200, 20_000) }, (_, at) => `user:${at}`);
  await client.call(['MSET', 'cache:1', 'x', ...names.flatMap((name) => [name, `${name}'s`])]);
  await client.call(['HSET', 'user:all', ...names.flatMap((name) => [name, 'here'])]);
  const at = Date.now() + 100;
  await sleep(600);
  await client.put('user:0', 'too late');
  await sleep(Math.max(0, at + 1000 - Date.now()));
  await client.call(['FLUSHALL']);
  const flushedAt = Date.now();
  await client.put('user:1', 'newer');
  const stop = fixture.repeat(() => client.call(['INCR', 'other']));
  await until('the archive has the mistake', PATIENCE_MS, async () =>
    logsIn(archive).some((name) => rangeInName(name)!.time > flushedAt),
  );

  const history = (await source.kv(['backup', 'history', archive, 'user:0'])).stdout;
  assert.match(history, /user:0's\n.*too late\n\S+\tflush\w*\n$/);
  const words = ['restore', archive, '--at', timeText(at), '--match', 'user:*'];
  const first = await source.attempt(words);
  assert.equal(first.stdout, 'conflict\t0\tuser:1\n', first.stderr);
  assert.notEqual(first.status, 0);
  const expected = names.map((name) => `${name}'s`);
  assert.deepEqual(await client.call(['MGET', ...names]), expected.with(1, 'newer'));
  if (!IS_SHORT) {
    await source.kv([...words, '--overwrite']);
    assert.deepEqual(await client.call(['MGET', ...names]), expected);
  }
  const others = await stop();
  assert.equal(await client.call(['HLEN', 'user:all']), names.length);
  assert.equal(await client.get('other'), `${others}`);
  assert.equal(await source.client.count(), names.length + 2);
  await finish(follower);
  return `${names.length + 1} keys came back during ${others} other writes`;
}

const DAMAGES: Readonly<Record<string, (file: string) => void>> = {
  'a flipped bit': (file) => {
    const bytes = readFileSync(file);
    bytes[30]! ^= 4;
    writeFileSync(file, bytes);
  },
  'a cut file': (file) => truncateSync(file, readFileSync(file).length >> 1),
  'a missing file': (file) => rmSync(file),
};

export async function damage(fixture: Fixture, { source, target }: Sites): Promise<string> {
  const archive = join(fixture.folder, 'damage');
  const follower = await startArchiver(source, [archive, '--interval', '100ms']);
  const stop = fixture.repeat((turn) => source.client.put(`key:${turn}`, 'value'));
  await until('five log files', PATIENCE_MS, async () => logsIn(archive).length >= 5);
  await stop();
  await finish(follower);
  await flush(target);
  const logs = logsIn(archive);
  const base = readdirSync(archive).find((name) => name.includes('-base-'))!;
  const kinds = Object.keys(DAMAGES);
  // The short size damages one copy in all three ways.
  const trials = IS_SHORT
    ? [kinds.map((kind, at) => [kind, [base, logs[1]!, logs[3]!][at]!] as const)]
    : kinds.flatMap((kind) => [base, logs[2]!, logs.at(-1)!].map((it) => [[kind, it] as const]));
  for (const [turn, trial] of trials.entries()) {
    const copy = `${archive}-${turn}`;
    cpSync(archive, copy, { recursive: true });
    for (const [kind, name] of trial) DAMAGES[kind]!(join(copy, name));
    const verified = await source.attempt(['backup', 'verify', copy]);
    assert.equal(verified.status, 10, `${trial}: ${verified.stdout}`);
    for (const [kind, name] of trial) {
      // Only the start of a missing log file's name is known.
      const named = verified.stdout.includes(`fault: ${join(copy, name.slice(0, 31))}`);
      assert(named, `${kind}, ${name}:\n${verified.stdout}`);
    }
    const restored = await target.attempt(['restore', copy]);
    assert.match(restored.stderr, /BACKUP_DAMAGED/, `${trial}`);
    assert.equal(await target.client.count(), 0);
  }
  return `${trials.flat().length} faults were named, and no restore wrote a key`;
}

const contentsOf = (directory: string): string[] =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => `${name} ${hash('sha1', readFileSync(join(parentPath, name)))}`);

export async function lostQuorum(fixture: Fixture, { source, target }: Sites): Promise<string> {
  const { cluster, client } = source;
  const acknowledgedAt: number[] = [];
  const stop = fixture.repeat(async (turn) => {
    await client.put(`key:${turn}`, `${turn}`);
    acknowledgedAt.push(Date.now());
  });
  const writeMore = (count: number): Promise<void> => {
    const wanted = acknowledgedAt.length + count;
    return until('more writes', PATIENCE_MS, async () => acknowledgedAt.length >= wanted);
  };
  // The survivor is a follower that fails first, so it lacks writes.
  const survivor = cluster.others(await leaderOf(source))[0]!;
  const reader = source.connect({ ids: [survivor] });
  await until('the survivor has caught up', PATIENCE_MS, async () => {
    return (await reader.get('key:0', { stale: true })) === '0';
  });
  await reader.close();
  await writeMore(sized(100, 1000, 5000));
  await cluster.end(survivor, 'SIGKILL');
  await writeMore(sized(20, 100));
  await stop();
  const tokens = [await grant(source, 'lock')];
  await client.close();
  await cluster.close();
  for (const id of cluster.others(survivor)) cluster.wipe(id);

  const file = join(fixture.folder, 'recovered.apexkv');
  const before = contentsOf(cluster.directory(survivor));
  const recovery = await source.attempt(['recover', cluster.directory(survivor), '--to', file]);
  // The other voters may have had later writes. The file is there all the same.
  assert.equal(recovery.status, 1);
  assert.match(recovery.stderr, /most voters.*--allow-missing latest-writes/s);
  const report = recovery.stdout;
  assert.deepEqual(contentsOf(cluster.directory(survivor)), before);
  const moment = Date.parse(/writes after (\S+) may be missing/.exec(report)![1]!);
  const owed = acknowledgedAt.filter((ms) => ms < moment).length;
  let kept = 0;
  for (let turn = 0; turn < 2; turn++) {
    await flush(target);
    await target.kv(['restore', file]);
    kept = await target.client.count();
    const turns = Array.from({ length: Math.max(owed, kept) }, (_, at) => `${at}`);
    assert.deepEqual(await target.client.call(['MGET', ...turns.map((it) => `key:${it}`)]), turns);
    tokens.push(await grant(target, 'lock'));
    assert(tokens.at(-1)! > tokens.at(-2)!, `the tokens are ${tokens}`);
  }
  const writes = `${owed} of ${acknowledgedAt.length} writes came before the reported moment`;
  return `${writes}, and ${kept} were kept; the tokens are ${tokens.join(', ')}`;
}
