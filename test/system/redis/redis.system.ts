/**
 * Redis' protocol on three real nodes: against Redis and Valkey themselves, and with real clients.
 * docs/internals/testing.md says what the tests prove.
 *
 * A search divides its time among the tests that draw commands. Each goes from seed to seed.
 */

import { after, describe } from 'node:test';
import { FEATURE_LEVEL_MAX, SERVED_LEVEL_MIN } from '../../../src/core/capabilities.ts';
import type { Cluster } from '../harness/cluster.ts';
import { type Fixture, shared, sideBySide, systemTest } from '../harness/fixture.ts';
import { ask } from '../harness/redis-server.ts';
import { chooseSeed, IS_SHORT, SEARCH_SECONDS, sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { RELEASES, type Release, unpackReleasedData } from '../integration/released.ts';
import { changesDifferential } from './changes-differential.ts';
import { differential } from './differential.ts';
import { dumps, largestDumps } from './dumps.ts';
import { exporter } from './exporter.ts';
import { failover } from './failover.ts';
import { behindHaproxy } from './haproxy.ts';
import { importFromRedis } from './import.ts';
import { importCollections } from './import-collections.ts';
import { importFields } from './import-fields.ts';
import { importFromSetups } from './import-setups.ts';
import { install } from './install.ts';
import { logins } from './logins.ts';
import { longStrings, redissonBloom } from './long-strings.ts';
import { luaDifferential } from './lua.ts';
import { missingCommands } from './missing-commands.ts';
import { bootMixed, mixedDifferential } from './mixed.ts';
import { operations } from './operations.ts';
import { programs } from './programs.ts';
import { pubSubDifferential } from './pubsub-differential.ts';
import { rdbFiles } from './rdb-files.ts';
import { rightsDifferential } from './rights.ts';
import { streamState } from './stream-state.ts';
import { watchedAbsence } from './watched-absence.ts';

/** Of one seed. The other tests derive their sizes from it. */
const COMMANDS = sized(10_000, 10_000, 400_000);
const SCRIPTS_PER_COMMAND = 0.15;
/** A step of the pub/sub test waits for all its replies, so it has fewer. */
const PER_PUBSUB_STEP = 40;
const PER_CHANGE = 10;
const PER_DUMP = 100;
const PER_FILE_KEY = 250;
/** Valkey needs most of the time for its long strings, so a seed of this test stays short. */
const COMMANDS_PER_EDGE = sized(120, 400, 1000);
/** Of a search's time. With the other tests' shares they make the whole. */
const DIFFERENTIAL_SHARE = 0.16;
const OTHER_SHARE = 0.08;

const FIRST_SEED = chooseSeed();
const WITH_REDIS = { needs: ['redis-server', 'redis-cli'] };

/** These tests compare replies, mostly one round trip at a time. They need not wait for a disk. */
const newest = shared((fixture) => fixture.cluster({ flags: ['--durability', 'unsafe'] }));
/** Every value above 64 bytes is sent and stored in pieces here. */
const inPieces = shared(async (fixture) => {
  const cluster = await fixture.cluster({ flags: ['--durability', 'unsafe'] });
  const reply = await ask(cluster.address(1), 'CONFIG', 'SET', 'piece-threshold', '64');
  demand(reply === 'OK', reply);
  return cluster;
});
const installed = shared(({ folder }) => install(folder));

/** A new cluster forms at the highest level. One that opens a release's data stays at its level. */
async function openReleased(release: Release, fixture: Fixture): Promise<Cluster> {
  const { folder } = fixture;
  await unpackReleasedData(release, folder);
  const site = await fixture.site({ folder });
  // The reference neither evicts nor syncs. OBJECT FREQ and WAITAOF show these settings.
  await site.kv(['config', 'set', 'maxmemory-policy', 'noeviction']);
  await site.kv(['config', 'set', 'durability', 'unsafe']);
  return site.cluster;
}

type Round = (cluster: Cluster, seed: number, fixture: Fixture) => Promise<string>;

function search(
  name: string,
  round: Round,
  { share = OTHER_SHARE, boot = (_: Fixture) => newest() } = {},
): void {
  systemTest(name, async (fixture) => {
    const cluster = await boot(fixture);
    const endsAt = performance.now() + 1000 * share * (SEARCH_SECONDS ?? 0);
    for (let seed = FIRST_SEED; ; seed++) {
      const outcome = await round(cluster, seed, fixture).catch((error) => {
        console.log(`--seed ${seed} --only '^${name.split(':')[0]}:' repeats this failure.`);
        throw error;
      });
      if (performance.now() < endsAt) continue;
      return seed === FIRST_SEED ? outcome : `${outcome}; so do the seeds from ${FIRST_SEED} on`;
    }
  });
}

function atEachLevel(): void {
  const opened: Cluster[] = [];
  const clusterAt = new Map([[FEATURE_LEVEL_MAX, newest]]);
  // In the short size, the test `mixed` and test/released-levels cover the older levels.
  const older = IS_SHORT ? [] : RELEASES.filter((it) => it.featureLevel >= SERVED_LEVEL_MIN);
  for (const release of older) {
    const open = async (fixture: Fixture): Promise<Cluster> => {
      const cluster = await openReleased(release, fixture);
      opened.push(cluster);
      return cluster;
    };
    clusterAt.set(release.featureLevel, shared(open));
  }
  after(() => Promise.all(opened.map((cluster) => cluster.close())));

  const differentials = [...clusterAt].map(([level, boot]) => () => {
    const commands = level === FEATURE_LEVEL_MAX ? COMMANDS : COMMANDS / 2;
    search(
      `differential: random commands get the replies of Redis 7.2 at level ${level}`,
      (cluster, seed) => differential(cluster, { seed, level, commands }),
      { share: DIFFERENTIAL_SHARE, boot },
    );
  });
  // Each level mostly waits for round trips, so they run together.
  sideBySide(...differentials);
  systemTest(
    'import-collections: kv import copies collections',
    async () => importCollections(await newest()),
    WITH_REDIS,
  );
  systemTest("import-fields: kv import copies the deadlines of hashes' fields", async () =>
    importFields(await newest()),
  );
}

function searches(): void {
  const whole = { commands: COMMANDS, level: FEATURE_LEVEL_MAX };
  search('valkey: the commands that Redis 7.2 lacks get the replies of Valkey', (cluster, seed) =>
    differential(cluster, { ...whole, seed }, 'Valkey'),
  );
  search('redis-8: random commands get the replies of Redis 8', (cluster, seed) =>
    differential(cluster, { ...whole, seed }, 'Redis 8'),
  );
  search(
    'pieces: with piece-threshold 64, random commands get the replies of Redis 7.2 or 8',
    (cluster, seed) =>
      differential(
        cluster,
        { ...whole, commands: COMMANDS / 2, seed },
        seed % 2 ? 'Redis' : 'Redis 8',
      ),
    { boot: () => inPieces() },
  );
  search('pubsub: subscribers get the messages that Redis sends', (cluster, seed) =>
    pubSubDifferential(cluster, seed, COMMANDS / PER_PUBSUB_STEP),
  );
  search('changes: clients are told of changes as by Redis 7.2', (cluster, seed) =>
    changesDifferential(cluster, seed, COMMANDS / PER_CHANGE),
  );
  search('changes-8: clients are told of changes as by Redis 8', (cluster, seed) =>
    changesDifferential(cluster, seed, COMMANDS / PER_CHANGE, 'Redis 8'),
  );
  search('lua: random scripts get the replies of Redis', (cluster, seed) =>
    luaDifferential(cluster, seed, COMMANDS * SCRIPTS_PER_COMMAND),
  );
  const each = { commands: COMMANDS / 4, scripts: (COMMANDS / 4) * SCRIPTS_PER_COMMAND };
  search(
    'mixed: this version and the latest release reach the same state',
    (cluster, seed) => mixedDifferential(cluster, { ...each, seed }),
    { boot: bootMixed },
  );
  search('rights: random rules permit what Redis permits', (cluster, seed) =>
    rightsDifferential(cluster, seed, COMMANDS),
  );
  const half = { share: OTHER_SHARE / 2 };
  search(
    'long-strings: commands at the edges of strings up to 512 MiB get the replies of Valkey',
    (cluster, seed) => longStrings(cluster, seed, COMMANDS_PER_EDGE),
    half,
  );
  search(
    'dumps: random values pass through DUMP and RESTORE in both directions',
    (cluster, seed) => dumps(cluster, seed, COMMANDS / PER_DUMP),
    half,
  );
  search(
    'rdb-files: real servers load our exports, and we import their files',
    (cluster, seed, { folder }) => rdbFiles(cluster, folder, seed, COMMANDS / PER_FILE_KEY),
    half,
  );
}

function onSharedCluster(): void {
  describe('feature levels', atEachLevel);
  searches();
  systemTest('watch: a key that came and went fails an EXEC just as in Redis', async () =>
    watchedAbsence(await newest()),
  );
  systemTest(
    'dumps-largest: the largest values pass through DUMP and RESTORE',
    async () => largestDumps(await newest()),
    { from: 'full' },
  );
  systemTest('stream-state: streams keep their state to and from Redis 8', async ({ folder }) =>
    streamState(await newest(), folder),
  );
  systemTest("operations: the operator's commands answer as Valkey's do", async () =>
    operations(await newest()),
  );
  systemTest('missing: each command of Valkey exists, or the manual lists it', async () =>
    missingCommands(await newest()),
  );
  systemTest(
    'import: kv import copies the keys of a Redis',
    async () => importFromRedis(await newest()),
    WITH_REDIS,
  );
  systemTest(
    'import-setups: kv import copes with other clocks, logins, TLS and a Redis Cluster',
    async ({ folder }) => importFromSetups(await newest(), folder),
    WITH_REDIS,
  );
  systemTest('exporter: redis_exporter shows what the clients did', async (fixture) =>
    exporter(await newest(), fixture),
  );
}

function onOwnClusters(): void {
  const needs = ['redis-cli', 'redis-benchmark', 'haproxy', 'python3', 'go'];
  const withClients = (name: string, body: typeof programs): void =>
    systemTest(name, async (fixture) => body(fixture, await installed()), { needs });
  withClients('programs: real clients keep their writes through a kill', programs);
  withClients('failover: clients of Sentinel and of Redis Cluster find another node', failover);
  withClients('logins: real clients log in over TLS', logins);
  systemTest(
    "redisson: Redisson's Bloom filter for 50 million items has the bits that it has in Valkey",
    async (fixture) => redissonBloom(await fixture.cluster()),
    { from: 'full', needs: ['mvn', 'javac'] },
  );
  systemTest('haproxy: only a node without a quorum leaves the pool', behindHaproxy, {
    needs: ['redis-cli', 'haproxy'],
  });
}

sideBySide(onSharedCluster, onOwnClusters);
