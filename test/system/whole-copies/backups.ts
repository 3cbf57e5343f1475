/** The routes through backups: a whole restore, a moment of an archive, and an undo. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../src/runtime/testing/cluster.ts';
import { PATHS } from '../../../src/transfer/paths.ts';
import { Refused } from './client.ts';
import {
  atOneMoment,
  demandNamed,
  demandRefusal,
  demandSuccess,
  gapsIn,
  type Rule,
  ruleOf,
} from './judge.ts';
import { type Reading, readKeys } from './reading.ts';
import type { Store } from './store.ts';
import { AMPLE_BYTES, type Route, type Trial } from './trial.ts';

/** Restores into a new cluster, and follows the advice of each refusal that the source calls for. */
async function restore(trial: Trial, source: Reading, ...args: string[]) {
  // A cluster with the default quota takes that of the backup.
  const quotaBytes = trial.choices.permille(500) ? null : trial.enoughBytes;
  const { target, isCramped } = await trial.openTarget(quotaBytes);
  const rule = ruleOf(PATHS.restore, trial.isMisfit);
  const misfits = gapsIn(source, rule);
  const words = ['restore', ...args, '--nodes', target.site.nodes];
  const accepted = misfits.length === 0 ? words : [...words, '--skip-refused-indexes'];
  if (isCramped) {
    demandRefusal(await trial.kv(...accepted), /quota/i);
    await trial.setQuota(target, trial.enoughBytes);
  }
  await trial.limit(target);
  trial.startWorker(target);
  if (misfits.length > 0) {
    demandNamed(await trial.kv(...words), misfits);
    trial.notes.limits.add('an index that the groups cannot hold');
  }
  demandSuccess(await trial.withRoom(target, accepted));
  return { target, rule };
}

export const BACKUP: Route = {
  name: 'backup',
  hazards: ['limit', 'worker', 'lock'],
  async run(trial) {
    const [source, file] = [await trial.openSource(), trial.pathOf('full.apexkv')];
    await trial.draw(source);
    const create = () => trial.succeed('backup', 'create', file, '--nodes', source.site.nodes);
    const { moments } = await trial.whileBusy(source, create);
    const reading = await trial.read(source);
    await trial.succeed('backup', 'verify', file);
    const { target, rule } = await restore(trial, reading, file);
    await trial.compare(target, rule, (copy) => atOneMoment(reading, moments, copy, rule));
  },
};

/** Starts an archive while clients write, and returns when it can restore the present. */
async function startArchive(trial: Trial, source: Store) {
  const place = trial.pathOf('archive');
  const flags = [
    '--interval=200ms',
    `--snapshot-every=${trial.choices.pick(['6h', '6h', '700ms'])}`,
  ];
  const stopLoad = trial.load(source);
  const archiver = trial.start('backup', 'follow', place, ...flags, '--nodes', source.site.nodes);
  const untilStored = (): Promise<void> => {
    const now = Date.now();
    return until(async () => {
      assert(archiver.status === null, `The archiver has ended:\n${archiver.text}`);
      await sleep(250 + (Date.now() - now) / 2);
      const { status, text } = await trial.kv('backup', 'list', place, '-o', 'json');
      const rows: { kind: string; to: string }[] = status === 0 ? JSON.parse(text) : [];
      return rows.some(({ kind, to }) => kind === 'log' && Date.parse(to) > now);
    });
  };
  await untilStored();
  await stopLoad();
  await trial.load(source)();
  const finish = async (): Promise<void> => {
    await untilStored();
    demandSuccess(await archiver.stop());
    await trial.succeed('backup', 'verify', place);
  };
  return { place, finish };
}

export const MOMENT: Route = {
  name: 'moment',
  hazards: ['limit', 'worker', 'lock', 'user', 'flush'],
  async run(trial) {
    const source = await trial.openSource();
    await trial.draw(source);
    const { place, finish } = await startArchive(trial, source);
    const then = await trial.read(source);
    const moment = new Date().toISOString();
    await sleep(5);
    await trial.load(source)();
    await trial.changeUser(source);
    // A restore takes the latest users, whatever its moment.
    const users = [...(await source.read())].filter(([, it]) => it.part === 'users');
    const expected = new Map([...[...then].filter(([, it]) => it.part !== 'users'), ...users]);
    if (trial.hazards.flush) await source.site.client.call('FLUSHALL');
    await finish();
    const { target, rule } = await restore(trial, expected, place, '--at', moment);
    await trial.compare(target, rule, () => expected);
  },
};

/** Returns the words of the command that the audit trail gives for the latest flush. */
async function undoOf(trial: Trial, { site }: Store, place: string): Promise<string[]> {
  const { text } = await trial.succeed(
    'audit',
    '--kind=flush',
    '-o',
    'json',
    '--nodes',
    site.nodes,
  );
  const { undo } = (JSON.parse(text) as { undo: string }[]).at(-1)!;
  return undo.replaceAll("'", '').replace('ARCHIVE', place).split(' ').slice(1);
}

/** Deletes etcd's keys, and returns the flags that undo it. */
async function deleteEtcd({ site }: Store): Promise<string[]> {
  const range = { key: btoa('/'), range_end: btoa('0') };
  const reply = await site.client.etcd<{ header: { revision: string } }>('kv/deleterange', range);
  assert(!(reply instanceof Refused));
  return ['--prefix=/', '--etcd', '--keep-etcd-leases', '--before', reply.header.revision];
}

export const UNDO: Route = {
  name: 'undo',
  hazards: ['worker', 'lock'],
  isInPlace: true,
  async run(trial) {
    const source = await trial.openSource();
    const { client, nodes } = source.site;
    await trial.draw(source);
    const { place, finish } = await startArchive(trial, source);
    const before = await trial.read(source);
    const flush = trial.choices.pick(['FLUSHALL', 'FLUSHALL', 'FLUSHDB']);
    await client.call(flush);
    source.forgetPops(flush === 'FLUSHDB' ? 0 : null);
    // The history of the deleted keys needs room too.
    const hasEtcd = !trial.isTight && [...before.values()].some((it) => it.type === 'etcd key');
    const ofEtcd = hasEtcd ? await deleteEtcd(source) : null;
    await finish();
    trial.startWorker(source);
    let written = 0;
    const write = () => client.call(['SET', `fresh:${trial.isTight ? 0 : written++}`, 1]);
    const stopWrites = trial.isTight ? null : trial.repeat(write);
    const [undo, usual] = [await undoOf(trial, source, place), ruleOf(PATHS.undo)];
    const leased = gapsIn(before, usual);
    if (leased.length > 0) demandNamed(await trial.kv(...undo, '--dry-run'), leased);
    const accepted = leased.length > 0 ? [...undo, '--allow-missing=leased-keys'] : undo;
    const run = await trial.kv(...accepted);
    // An undo writes as any client does, so it cannot use the margins that a full cluster had used.
    if (trial.isTight && run.status !== 0) {
      demandRefusal(run, /quota is (used up|full)|QUOTA_EXCEEDED/);
      await trial.setQuota(source, AMPLE_BYTES);
      await trial.succeed(...accepted);
    } else demandSuccess(run);
    if (ofEtcd !== null) await trial.succeed('restore', place, ...ofEtcd, '--nodes', nodes);
    await stopWrites?.();
    const fresh = await readKeys(client, 'fresh:*');
    assert.equal(fresh.size, written, 'The undo has removed keys that were written meanwhile.');
    const rule: Rule = (item) => {
      // etcd's keys come back as new revisions.
      if (hasEtcd && item.type === 'revisions of') return 'apart';
      // No lease may come back, and the parts that an undo leaves alone must have outlasted the flush.
      return usual(item) === 'gap' ? 'absent' : 'carried';
    };
    await trial.compare(source, rule, () => new Map([...before, ...fresh]));
  },
};
