/** The routes through a standby: a switch-over, a promotion, and going back after either. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../src/runtime/testing/cluster.ts';
import { PATHS } from '../../../src/transfer/paths.ts';
import { addSharedUser, demandSameUser } from './hazards.ts';
import { atOneMoment, demandNamed, demandRefusal, demandSuccess, gapsIn, ruleOf } from './judge.ts';
import { keyLabel, type Reading, readIndexes } from './reading.ts';
import type { Run } from './shell.ts';
import type { Store } from './store.ts';
import { AMPLE_BYTES, type Route, type Trial } from './trial.ts';

interface Pair {
  readonly source: Store;
  readonly target: Store;
}

const standby = (verb: string, { source, target }: Pair, ...flags: string[]): string[] => [
  ...['standby', verb, source.site.url, '--to', target.site.nodes],
  ...flags,
];

/** Waits until the standby has all that the source has now, or the importer has ended. */
async function untilCaughtUp(importer: Run, { source, target }: Pair): Promise<void> {
  const hasAll = source.site.mark();
  const isDone = (): boolean => importer.status !== null || hasAll(target.site);
  // A busy machine may take any time, so only a standby that makes no progress fails.
  while (!isDone()) {
    const before = target.site.positions;
    await until(() => isDone() || target.site.positions !== before).catch(() => {
      assert.fail(`The standby is stuck at the positions ${before}:\n${importer.text}`);
    });
  }
}

async function demandFollowing(importer: Run, pair: Pair): Promise<void> {
  await untilCaughtUp(importer, pair);
  assert(
    importer.status === null,
    `The importer has ended with ${importer.status}:\n${importer.text}`,
  );
}

/** Starts an importer while clients write, and returns when it has caught up with them. */
async function follow(trial: Trial, pair: Pair): Promise<Run> {
  const stopLoad = trial.load(pair.source);
  pair.target.ownIndexes = await readIndexes(pair.target.site.client);
  const importer = trial.start(...standby('follow', pair));
  await until(() => importer.status !== null || /^(copied|going on)/m.test(importer.text));
  await stopLoad();
  await trial.load(pair.source)();
  await demandFollowing(importer, pair);
  return importer;
}

/** Tries a move that must fail. The importer says why from its start, also if it goes on following. */
async function refusedMove(trial: Trial, pair: Pair, cause: RegExp): Promise<Run> {
  const importer = trial.start(...standby('follow', pair));
  await untilCaughtUp(importer, pair);
  if (importer.status !== null) return importer;
  assert.match(importer.text, cause);
  const switching = await trial.kv(...standby('switch-over', pair));
  await pair.target.site.lockOutImporter();
  await importer.ended;
  return switching;
}

/** Removes what the standby must refuse, after it has done so. */
async function removeObstacles(trial: Trial, pair: Pair, isCramped: boolean): Promise<void> {
  const misfits = gapsIn(await pair.source.read(), ruleOf(PATHS.switchOver, trial.isMisfit));
  if (isCramped && misfits.length === 0)
    demandRefusal(await refusedMove(trial, pair, /quota/i), /quota/i);
  if (isCramped) await trial.setQuota(pair.target, trial.enoughBytes);
  if (misfits.length === 0) return;
  demandNamed(await refusedMove(trial, pair, /search index/), misfits);
  trial.notes.limits.add('an index that the groups cannot hold');
  for (const { name } of misfits) await pair.source.site.client.call(['FT.DROPINDEX', name]);
}

/** Returns a standby that has caught up. Some have seen a flush, and some have missed a part of the log. */
async function setUp(trial: Trial): Promise<Pair & { readonly importer: Run }> {
  const isAway = trial.choices.permille(250);
  const source = await trial.openSource(isAway);
  await trial.draw(source);
  const { target, isCramped } = await trial.openTarget();
  const pair = { source, target };
  await removeObstacles(trial, pair, isCramped);
  await trial.limit(target);
  if (trial.hazards.user) await addSharedUser(target.site);
  trial.startWorker(target);
  let importer = await follow(trial, pair);
  if (trial.hazards.flush) {
    await source.site.client.call('FLUSHALL');
    source.forgetPops();
    await trial.fill(source);
  }
  if (isAway) {
    await target.site.lockOutImporter();
    await importer.ended;
    await trial.changeUser(source);
    await trial.load(source)();
    // A backup takes a snapshot of each group, which drops its log.
    await trial.succeed(
      'backup',
      'create',
      trial.pathOf('full.apexkv'),
      '--nodes',
      source.site.nodes,
    );
    importer = await follow(trial, pair);
    if (importer.text.includes('keys that have changed'))
      trial.notes.limits.add('a log that the importer has missed');
  } else await trial.changeUser(source);
  await demandFollowing(importer, pair);
  if (trial.hazards.user) await demandSameUser(source.site, target.site);
  return { ...pair, importer };
}

/** The writers go on until the source refuses them, and each write that it has taken must arrive. */
async function switchOver(trial: Trial, pair: Pair, importer: Run): Promise<Reading> {
  await trial.succeed(...standby('compare', pair));
  const switching = () => trial.withRoom(pair.target, standby('switch-over', pair));
  demandSuccess((await trial.whileBusy(pair.source, switching)).result);
  demandSuccess(await importer.ended);
  const reading = await trial.read(pair.source);
  await pair.target.site.untilPopsReturned();
  return trial.compare(pair.target, ruleOf(PATHS.switchOver), () => reading);
}

/** The standby must have the source as it was at one moment since it last caught up. */
async function promote(trial: Trial, pair: Pair, importer: Run, isSourceGone: boolean) {
  const reading = await trial.read(pair.source);
  await demandFollowing(importer, pair);
  let mayEvict = false;
  // A promotion must not stop for lack of room, so it names that as a gap.
  const open = async (...flags: string[]): Promise<void> => {
    const run = await trial.kv(...standby('promote', pair, ...flags));
    mayEvict = run.status !== 0 && trial.hazards.limit !== null;
    if (mayEvict) demandRefusal(run, /(evicts keys|refuses new data) as soon as it is open/);
    else demandSuccess(run);
  };
  const { moments } = await trial.whileBusy<unknown>(
    pair.source,
    isSourceGone ? () => sleep(80) : () => open('--force'),
  );
  if (isSourceGone) {
    await pair.source.site.close();
    await open();
  }
  demandSuccess(await importer.ended);
  await pair.target.site.untilPopsReturned();
  if (mayEvict) await pair.target.site.removeMaxmemory();
  const rule = ruleOf(PATHS.promotion, ({ name }) => mayEvict && name.startsWith('cache:'));
  return trial.compare(pair.target, rule, (copy) => atOneMoment(reading, moments, copy, rule));
}

export const SWITCH_OVER: Route = {
  name: 'switch-over',
  hazards: ['limit', 'worker', 'lock', 'user', 'flush'],
  async run(trial) {
    const { importer, ...pair } = await setUp(trial);
    await switchOver(trial, pair, importer);
  },
};

export const PROMOTION: Route = {
  name: 'promotion',
  hazards: ['limit', 'worker', 'lock', 'user', 'flush'],
  async run(trial) {
    const { importer, ...pair } = await setUp(trial);
    await promote(trial, pair, importer, trial.choices.permille(700));
  },
};

type Bytes = string | { readonly base64: string };

/** Each key that the old site has in another state than its standby got must be in the file. */
function demandSaved(file: string, old: Reading, copied: Reading): void {
  const lines = readFileSync(file, 'utf8').split('\n').filter(Boolean);
  const saved = lines.flatMap((line) => {
    const { db = 0, key, lost }: { db?: number; key?: Bytes; lost?: string } = JSON.parse(line);
    if (key === undefined) return [];
    const bytes = typeof key === 'string' ? Buffer.from(key) : Buffer.from(key.base64, 'base64');
    const name = bytes.toString('latin1');
    return lost?.startsWith('etcd') ? `etcd key ${JSON.stringify(name)}` : keyLabel(db, name);
  });
  const unsaved = [...old].flatMap(([label, { part, type, value }]) => {
    const isKey = part === 'keys' || type === 'etcd key';
    return isKey && copied.get(label)?.value !== value && !saved.includes(label) ? label : [];
  });
  assert(
    unsaved.length === 0,
    `The status was 0, but the saved writes lack ${unsaved.join(', ')}.`,
  );
}

export const GOING_BACK: Route = {
  name: 'going-back',
  hazards: ['worker', 'lock', 'user', 'flush'],
  async run(trial) {
    const { importer, ...pair } = await setUp(trial);
    const [old, active] = [pair.source, pair.target];
    // Both sites take further writes, so either may come to hold more than the other's quota.
    for (const site of [active, old]) await trial.setQuota(site, AMPLE_BYTES);
    const isPromoted = trial.choices.permille(500);
    const copied = await (isPromoted
      ? promote(trial, pair, importer, false)
      : switchOver(trial, pair, importer));
    const underWay = old.heldQueues;
    if (isPromoted) await trial.load(old)();
    const [back, file, held] = [
      { source: active, target: old },
      trial.pathOf('saved.jsonl'),
      await old.read(),
    ];
    // The standby got these pops, and has put their jobs back. A later confirmation here is no lost write.
    for (const label of underWay) held.delete(label);
    // Workers finish the jobs that have come back. None of them may return a second time.
    for (const database of [0, 2]) {
      const jobs = await active.site.client.callIn<string[]>(database, 'KEYS jobs:*');
      for (const key of jobs) await active.site.client.callIn(database, ['DEL', key]);
    }
    const stopLoad = trial.load(active);
    await trial.succeed(...standby('go-back', back, '--save', file, '--clients-moved'));
    await stopLoad();
    old.forgetPops();
    demandSaved(file, held, copied);
    await switchOver(trial, back, await follow(trial, back));
  },
};
