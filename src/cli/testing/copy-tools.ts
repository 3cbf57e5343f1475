/** The tools that copy data, as copies.real.test.ts runs them. Each checks its result if it reports success. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { Archiver } from '../../backup/archiving/archiver.ts';
import { findArchives } from '../../backup/finding.ts';
import { locate } from '../../backup/places/place.ts';
import { replicaAt } from '../../backup/replica.ts';
import { Source } from '../../backup/source.ts';
import { Transcript } from '../../backup/testing/backup-stage.ts';
import { planLatest } from '../../backup/timeline.ts';
import { ANONYMOUS, CommandError } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { followRecordOf } from '../../core/features/follow/fence.ts';
import type { MovedApi } from '../../core/features/follow/phases.ts';
import { marksIn } from '../../core/switch-over/marks.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { readBytes } from '../../transfer/etcd-file/testing/files.ts';
import { TransferFailure } from '../../transfer/failure.ts';
import { parseRedisUrl } from '../../transfer/redis/url.ts';
import { randomName } from '../../transfer/switch-over/drive.ts';
import * as backup from '../backup.ts';
import * as exporting from '../export.ts';
import { fromCluster } from '../import/cluster.ts';
import { fromEtcd } from '../import/etcd.ts';
import { type ClusterFlags, runStep } from '../import/live.ts';
import * as importing from '../import.ts';
import * as recover from '../recover.ts';
import * as restore from '../restore.ts';
import { runGoBack } from '../standby/go-back.ts';
import { runCaptured } from './captured.ts';
import type { Server } from './copy-servers.ts';
import { keysIn, keysOfBatch, type Site } from './copy-site.ts';

/** The tool has refused. Its text is all that the tool has printed. */
export class Refusal extends Error {}

export interface Trial<From = Site> {
  readonly source: From;
  readonly target: Site;
  /** The source's keys before the tool ran. */
  readonly keys: readonly string[];
  readonly timeoutMs: number;
}

const listOf = (addresses: readonly Address[]): string => addresses.map(addressText).join(',');
const ofRedis = (keys: readonly string[]): string[] => keys.filter((key) => !key.startsWith('/'));
const timeoutOf = ({ timeoutMs }: Trial<unknown>): string => `--timeout=${timeoutMs}ms`;

let commandsDone: Promise<unknown> = Promise.resolve();

/** Commands run one at a time, because they share the process's streams and its exit status. */
async function kv(...args: string[]): Promise<string> {
  const files = [backup, exporting, importing, recover, restore];
  const running = commandsDone.then(() => runCaptured(files, args));
  commandsDone = running.catch(() => {});
  const { status, text } = await running;
  if (status !== 0) throw new Refusal(text);
  return text;
}

async function refusing<Result>(run: (progress: Transcript) => Promise<Result>): Promise<Result> {
  const progress = new Transcript();
  return await run(progress).catch((error) => {
    if (!(error instanceof CommandError || error instanceof TransferFailure)) throw error;
    throw new Refusal([...progress.lines, error.message].join('\n'));
  });
}

async function keysAt(path: string): Promise<string[]> {
  const plan = planLatest((await findArchives(await locate(path, {}))).at(-1)!);
  const load = plan.groups.map((group) => replicaAt(plan.archive, group, new Transcript()));
  return keysIn((await Promise.all(load)).map(({ state }) => state));
}

export async function createBackup(trial: Trial): Promise<void> {
  const [path, http] = [trial.source.pathOf('latest.apexkv'), listOf(trial.source.http)];
  const before = existsSync(path) ? readFileSync(path) : null;
  await kv('backup', 'create', path, '--force', '--http', http, timeoutOf(trial)).catch((error) => {
    expect(readFileSync(path).equals(before!), 'the earlier backup stays').toBe(true);
    throw error;
  });
  expect(await keysAt(path)).toEqual(trial.keys);
}

/** An archiver that says why it waits counts as a refusal. */
export async function archive({ source, keys, timeoutMs }: Trial): Promise<void> {
  const path = source.pathOf('archive');
  await refusing(async (progress) => {
    const options = { intervalMs: 20, snapshotEveryMs: 1e9, keepMs: 1e9, bufferBytes: 1e9 };
    const [{ place }, cluster] = [
      await locate(path, {}),
      await Source.open(source.http, ANONYMOUS, 'backup', timeoutMs),
    ];
    const archiver = await Archiver.open(place, cluster, options, progress.account);
    const [stop, since] = [new AbortController(), performance.now()];
    const running = archiver.run(stop.signal);
    const isStored = () =>
      archiver.writer.base !== null && archiver.ageMs < performance.now() - since;
    const waitsWith =
      source.members.length < source.nodes.length ? /is retried/ : /^SOURCE_INCOMPLETE/;
    const isWaiting = () => progress.lines.some((line) => waitsWith.test(line));
    await Promise.race([
      running,
      until(() => stop.signal.aborted || isStored() || isWaiting()),
    ]).finally(() => stop.abort());
    await running;
    if (isWaiting()) throw new Refusal(progress.lines.join('\n'));
  });
  expect(await keysAt(path)).toEqual(keys);
}

export async function exportLines(trial: Trial): Promise<void> {
  const path = trial.source.pathOf('keys.jsonl');
  const nodes = listOf(trial.source.nodes);
  await kv('export', path, '--allow-missing=etcd-keys', '--nodes', nodes, timeoutOf(trial));
  const lines = readFileSync(path, 'utf8').split('\n').filter(Boolean);
  expect(lines.map((line) => JSON.parse(line).key).sort()).toEqual(ofRedis(trial.keys));
}

export async function exportRdb(trial: Trial): Promise<void> {
  const [path, http] = [trial.source.pathOf('keys.rdb'), listOf(trial.source.http)];
  await kv('export', path, '--allow-missing=etcd-keys', '--http', http, timeoutOf(trial));
  const file = readFileSync(path);
  expect(ofRedis(trial.keys).filter((key) => !file.includes(key))).toEqual([]);
}

export async function saveEtcd({ source, keys }: Trial): Promise<void> {
  const text = await (await source.callEtcd('maintenance/snapshot', {})).text();
  const results = text
    .split('\n')
    .flatMap((line) => (line === '' ? [] : [JSON.parse(line).result]));
  if (results.includes(undefined)) throw new Refusal(text);
  const file = Buffer.concat(results.map(({ blob }) => Buffer.from(blob, 'base64')));
  const saved = readBytes(file, false).keys.map(({ key }) => latin1(key));
  expect(saved.sort()).toEqual(keys.filter((key) => key.startsWith('/')));
}

export async function recoverDirectory({ source, keys }: Trial): Promise<void> {
  await source.stop();
  const path = source.pathOf('recovered.apexkv');
  const said = await kv('recover', source.pathOf('apex-1'), '--to', path);
  expect(said).toMatch(/writes after \S+ may be missing/);
  expect(await keysAt(path)).toEqual(keys);
}

const restoreWith = (trial: Trial, ...flags: string[]): Promise<string> => {
  const { source, target } = trial;
  const where = ['--nodes', listOf(target.nodes), '--http', listOf(target.http)];
  return kv('restore', source.pathOf('latest.apexkv'), ...where, timeoutOf(trial), ...flags);
};

export async function restoreAll(trial: Trial): Promise<void> {
  await restoreWith(trial);
  expect(trial.target.keys).toEqual(trial.keys);
}

export async function restorePrefix(trial: Trial): Promise<void> {
  await restoreWith(trial, '--prefix=late:');
  expect(trial.target.keys).toEqual(keysOfBatch('late'));
}

export async function restoreEtcd(trial: Trial): Promise<void> {
  await restoreWith(trial, '--prefix=/late', '--etcd');
  expect(trial.target.keys).toEqual(['/late']);
}

export async function importLines(trial: Trial): Promise<void> {
  const { source, target, keys } = trial;
  await kv('import', source.pathOf('keys.jsonl'), '--to', listOf(target.nodes), timeoutOf(trial));
  expect(target.keys).toEqual(ofRedis(keys));
}

const urlOf = ({ nodes }: Site): string => `apex://${listOf(nodes)}`;

const flagsOf = ({ source, target, timeoutMs }: Trial): ClusterFlags => ({
  to: target.nodes,
  http: source.http,
  timeout: timeoutMs,
  sparesSuccessor: true,
});

interface Importer {
  readonly target: Site;
  readonly api: MovedApi;
  run(progress: Transcript): Promise<unknown>;
  hasCaughtUp(says: (pattern: RegExp) => boolean): boolean;
}

/** Runs `use` beside an importer that has begun to follow, and then locks the importer out. */
async function beside(importer: Importer, use: () => Promise<unknown>): Promise<void> {
  await refusing(async (progress) => {
    let hasEnded = false;
    const running = importer.run(progress).finally(() => {
      hasEnded = true;
    });
    const says = (pattern: RegExp) => progress.lines.some((line) => pattern.test(line));
    const isWaiting = () => says(/^note: .*Trying again/);
    const hasCaughtUp = () => importer.hasCaughtUp(says);
    try {
      await Promise.race([running, until(() => hasEnded || isWaiting() || hasCaughtUp())]);
      if (!hasCaughtUp()) throw new Refusal(progress.lines.join('\n'));
      await use();
    } finally {
      const lockOut = () =>
        importer.target.withFence(async (fence) => {
          fence.api = importer.api;
          if ((await fence.status(0)).phase === 'following') await fence.begin(randomName());
        });
      if (!hasEnded) await Promise.all([lockOut(), running.catch(() => {})]);
    }
  });
}

/** The importer runs beside the cut-over, unless it refuses. */
async function cutOverBeside(importer: Importer, cutOver: Importer['run']): Promise<void> {
  let switching: Promise<unknown> | null = null;
  const run = () => {
    switching ??= refusing(cutOver);
    return switching;
  };
  await beside(importer, run).catch((error) => {
    if (!(error instanceof Refusal)) throw error;
  });
  await run();
}

const standbyOf = (trial: Trial): Importer => ({
  target: trial.target,
  api: 'all',
  run: (progress) =>
    fromCluster(urlOf(trial.source), { ...flagsOf(trial), follow: true }, progress.account),
  hasCaughtUp: (says) => says(/^(copied|going on)/) && `${trial.target.keys}` === `${trial.keys}`,
});

/** It ends once each group of the standby has stored the source's latest positions. */
export function follow(trial: Trial): Promise<void> {
  return beside(standbyOf(trial), async () => {
    const tips = trial.source.stores.map(({ config, appliedIndex }) => [
      config.group,
      appliedIndex,
    ]);
    const hasTips = (store: StoreState): boolean => {
      const marks = marksIn(followRecordOf(store).position);
      return tips.every(([group, index]) => (marks.get(`${group}`)?.offset ?? 0) >= index!);
    };
    await until(() => trial.target.stores.every(hasTips));
  });
}

export async function switchOver(trial: Trial): Promise<void> {
  const flags = { ...flagsOf(trial), cutOver: true } as const;
  await cutOverBeside(standbyOf(trial), (it) =>
    fromCluster(urlOf(trial.source), flags, it.account),
  );
  const written = ['early', 'late'].flatMap(keysOfBatch);
  expect(trial.target.keys).toEqual(expect.arrayContaining([...written, ...trial.keys]));
  await trial.target.write('next');
}

export async function promote(trial: Trial, isForced = false): Promise<void> {
  const flags: ClusterFlags = {
    ...flagsOf(trial),
    promote: true,
    ...(isForced && { force: true }),
  };
  const said = await refusing(async (progress) => {
    await fromCluster(urlOf(trial.source), flags, progress.account);
    return progress.lines.join('\n');
  });
  expect(said).toMatch(/writes after \S+ may be missing/);
  expect(trial.target.keys).toEqual(expect.arrayContaining(keysOfBatch('early')));
}

/** The source is the active site, and the target the old one. `held` are the old site's keys. */
export async function goBack(trial: Trial, held: readonly string[]): Promise<void> {
  const { source, target, keys } = trial;
  const save = source.pathOf(`${randomName()}.jsonl`);
  const flags = { ...flagsOf(trial), save, toHttp: target.http, clientsMoved: true };
  await refusing((progress) => runGoBack(urlOf(source), flags, progress.account));
  const saved = existsSync(save) ? readFileSync(save, 'utf8') : '';
  const isKept = (key: string): boolean => keys.includes(key) || saved.includes(`"${key}"`);
  // A standby is left as it is.
  if (existsSync(save)) expect(target.keys).toEqual([]);
  expect(held.filter((key) => !isKept(key) && !target.keys.includes(key))).toEqual([]);
}

export type Move = Trial<Server>;

async function importFrom(source: string, move: Move, keys = move.keys): Promise<void> {
  await kv('import', source, '--to', listOf(move.target.nodes), timeoutOf(move));
  expect(move.target.keys).toEqual(keys);
  await move.target.write('next');
}

export const copyServer = (move: Move): Promise<void> => importFrom(move.source.url, move);

export const importAof = (move: Move): Promise<void> => importFrom(move.source.directory, move);

export function importEtcdFile(move: Move): Promise<void> {
  const path = join(import.meta.dirname, '../../transfer/etcd-file/testdata/etcd-3.7.db.gz');
  return importFrom(path, move, ['again', 'counter', 'large']);
}

/** A step waits for others, so it cannot take its turn among the commands of `kv`. */
function stepOf({ source, target, timeoutMs }: Move, step: 'follow' | 'cutOver'): Importer['run'] {
  const flags = { to: target.nodes, timeout: timeoutMs, match: '*', isTargetNamed: true };
  if (source.api === 'etcd')
    return (it) => fromEtcd(source.url, { ...flags, [step]: true }, it.account);
  const redis = { url: parseRedisUrl(source.url)!, tls: null, timeoutMs, password: '' };

  const handshakes = { tls: null, withoutCertificate: null };
  return (it) => runStep(step, { flags, redis, handshakes, access: ANONYMOUS }, it.account);
}

const followerOf = (move: Move): Importer => ({
  target: move.target,
  api: move.source.api,
  run: stepOf(move, 'follow'),
  hasCaughtUp: (says) => says(/^caught up/),
});

export function followServer(move: Move): Promise<void> {
  return beside(followerOf(move), async () => expect(move.target.keys).toEqual(move.keys));
}

export async function cutOver(move: Move): Promise<void> {
  await cutOverBeside(followerOf(move), stepOf(move, 'cutOver'));
  expect(move.target.keys).toEqual(move.keys);
  await move.target.write('next');
}
