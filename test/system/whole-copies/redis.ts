/** The routes from a real Redis and from its replica: a plain import, or following with a cut-over. */
import assert from 'node:assert/strict';
import { until } from '../../../src/runtime/testing/cluster.ts';
import { PATHS } from '../../../src/transfer/paths.ts';
import { latestRedis, withRedis } from '../harness/redis-server.ts';
import { Client } from './client.ts';
import { hasProducers } from './files.ts';
import { demandRefusal, demandSuccess, ruleOf } from './judge.ts';
import {
  dropStreamCounters,
  type Reading,
  readKeys,
  readLibraries,
  roundDeliveries,
} from './reading.ts';
import type { Run } from './shell.ts';
import { type Host, Store } from './store.ts';
import type { Route, Trial } from './trial.ts';

/** The reference server has no modules, and a SORT with patterns stops a move into several groups. */
const FEATURES =
  'strings keys dump hashes lists blocking sets zsets geo streams pubsub scripts'.split(' ');

function withServer(trial: Trial, name: string, use: (server: Host) => Promise<void>) {
  const settings = {
    dir: trial.pathOf(''),
    dbfilename: `${name}.rdb`,
    // Fields that have expired are then gone before a reading, and a replica is served at once.
    hz: 100,
    'repl-diskless-sync': 'no',
    // It refuses the offsets that would make a value too large for a cluster.
    'proto-max-bulk-len': '1mb',
  };
  const flags = Object.entries(settings).flatMap(([flag, value]) => [`--${flag}`, `${value}`]);
  const serve = ({ port }: { port: number }): Promise<void> => {
    const client = new Client(port);
    return use({ client, layout: 'one', groups: [0] }).finally(() => client.close());
  };
  return withRedis(flags, serve, latestRedis());
}

/** A cluster's XINFO shows these figures only once a stream has used idempotent XADD or XNACK. */
const UNUSED_FIGURES =
  /"idmp-duration",100,"idmp-maxsize",100,("[pi]ids-\w+",0,){4}|"nacked-count",0,/g;

function dropUnusedFigures(reading: Reading): void {
  for (const [label, item] of reading)
    reading.set(label, { ...item, value: item.value.replace(UNUSED_FIGURES, '') });
}

async function untilCaughtUp(importer: Run): Promise<Run> {
  await until(() => importer.status !== null || /^caught up/m.test(importer.text));
  assert(importer.status === null, `${importer.line} has ended:\n${importer.text}`);
  return importer;
}

/** Follows while clients write, and cuts over when they have stopped. */
async function follow(trial: Trial, source: Store<Host>, target: Store, words: readonly string[]) {
  trial.startWorker(target);
  const stopLoad = trial.load(source);
  let importer = await untilCaughtUp(trial.start(...words, '--follow'));
  await stopLoad();
  if (trial.hazards.flush) {
    await source.site.client.call('FLUSHALL');
    demandRefusal(await importer.ended, /FLUSHALL/);
    const kept = await target.site.client.call('EXISTS spread:long');
    assert(kept === 1, 'The importer has flushed the only copy.');
    await trial.fill(source);
    importer = await untilCaughtUp(trial.start(...words, '--follow', '--force'));
  }
  await trial.load(source)();
  demandSuccess(await trial.withRoom(target, [...words, '--cut-over']));
  demandSuccess(await importer.ended);
}

/** `entry` is the server that the URL names. `disturb` runs once Redis has its first keys. */
async function move(trial: Trial, master: Host, entry: Host, disturb?: () => Promise<void>) {
  const source = new Store(master, trial.notes, false);
  await trial.fill(source);
  await disturb?.();
  await trial.load(source)();
  const { target, isCramped } = await trial.openTarget();
  const words = ['import', `redis://127.0.0.1:${entry.client.port}`, '--to', target.site.nodes];
  // A plain import is for stopped clients.
  const isFollowed = trial.hazards.flush || trial.hazards.worker;
  if (isCramped) {
    demandRefusal(await trial.kv(...words, ...(isFollowed ? ['--check'] : [])), /quota/i);
    await trial.setQuota(target, trial.enoughBytes);
  }
  await trial.limit(target, 'maxmemory-policy allkeys-lru');
  const read = async () =>
    new Map([...(await readKeys(master.client)), ...(await readLibraries(master.client))]);
  if (isFollowed) await follow(trial, source, target, words);
  else {
    const mayLack = [...(await read()).values()].some(hasProducers);
    if (mayLack) {
      demandRefusal(await trial.kv(...words), /idempotent/);
      for (const [label, item] of await read()) {
        const database = Number(/\d+$/.exec(label));
        if (hasProducers(item)) await master.client.callIn(database, ['DEL', item.name]);
      }
      await target.site.client.call('FLUSHALL');
    }
    demandSuccess(await trial.withRoom(target, words));
  }
  trial.notes.limits.add(isFollowed ? 'a cut-over from Redis' : 'a plain import from Redis');
  const reading = await read();
  await trial.compare(target, ruleOf(isFollowed ? PATHS.redisFollow : PATHS.redisCopy), (copy) => {
    for (const it of [reading, copy]) dropUnusedFigures(it);
    roundDeliveries([reading, copy]);
    if (isFollowed) for (const it of [reading, copy]) dropStreamCounters(it);
    return reading;
  });
}

const OF_REDIS = { features: FEATURES, hazards: ['limit', 'worker', 'flush'] } as const;

export const FROM_REDIS: Route = {
  ...OF_REDIS,
  name: 'redis',
  run: (trial) => withServer(trial, 'master', (master) => move(trial, master, master)),
};

/** Half of the replicas lose their link, and so lack the master's later writes. */
async function moveFromReplica(trial: Trial, master: Host, replica: Host): Promise<void> {
  const untilLink = (state: string): Promise<void> =>
    until(async () =>
      (await replica.client.call<string>('INFO replication')).includes(`link_status:${state}`),
    );
  await replica.client.call(['REPLICAOF', '127.0.0.1', master.client.port]);
  await move(trial, master, replica, async () => {
    await untilLink('up');
    if (trial.choices.permille(500)) return;
    await replica.client.call('CONFIG SET masteruser nobody masterauth wrong');
    await master.client.call('CLIENT KILL TYPE replica');
    await untilLink('down');
    await master.client.call('SET spread:late written');
    trial.notes.limits.add('a replica that is cut off');
  });
}

export const FROM_REPLICA: Route = {
  ...OF_REDIS,
  name: 'replica',
  run: (trial) =>
    withServer(trial, 'master', (master) =>
      withServer(trial, 'replica', (replica) => moveFromReplica(trial, master, replica)),
    ),
};
