/**
 * The comparison with Redis and the real programs, on nodes that keep their values on disk.
 *
 * A value leaves memory some milliseconds after its write. So on a lone node the comparison waits
 * for that after every few commands, and nearly every read is cold. On three nodes it does not wait,
 * and values leave while pipelines change them.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../harness/cluster.ts';
import { COLD_FLAGS, COLD_INFO, coldCountsIn, coldCountsOf } from '../harness/cold-values.ts';
import { sideBySide, systemTest } from '../harness/fixture.ts';
import { connect } from '../harness/redis-server.ts';
import { chooseSeed, sized } from '../harness/size.ts';
import { jobs } from '../queues/jobs.ts';
import { differential } from './differential.ts';
import { dumps } from './dumps.ts';
import { install } from './install.ts';
import { programs } from './programs.ts';
import type { Reference } from './random-commands.ts';

const COMMANDS = sized(1200, 2000, 50_000);
const REFERENCES = sized<Reference[]>(['Redis 8'], ['Redis', 'Valkey', 'Redis 8']);
const COLD_SHARE_MIN = 0.9;
const POLL_MS = 4;
const POLLS_MAX = 100;

const PLAN = { seed: chooseSeed(), level: FEATURE_LEVEL_MAX };
const UNSYNCED_FLAGS = [...COLD_FLAGS, '--durability', 'unsafe'];

/** Waits until the keys of a lone node are cold, and adds up how many were. */
class Cooling {
  keys = 0;
  coldKeys = 0;
  readonly connection;
  /** The keys that stayed in memory at the last wait, such as those of empty strings. */
  #staying = 0;

  constructor(cluster: Cluster) {
    this.connection = connect(cluster.address(1));
  }

  readonly wait = async (): Promise<void> => {
    for (let polls = 1; ; polls++) {
      const { keys, coldValues } = coldCountsIn(textOf(await this.connection.call(...COLD_INFO))!);
      const hot = Math.max(0, keys - coldValues);
      if (hot > this.#staying && polls < POLLS_MAX) await sleep(POLL_MS);
      else {
        this.#staying = hot;
        this.keys += keys;
        this.coldKeys += keys - hot;
        return;
      }
    }
  };
}

function onLoneNodes(): void {
  for (const reference of REFERENCES) {
    systemTest(`lone: cold values get the replies of ${reference}`, async (fixture) => {
      const cluster = await fixture.cluster({ size: 1, flags: UNSYNCED_FLAGS });
      const cooling = new Cooling(cluster);
      fixture.defer(() => cooling.connection.close());
      const plan = { ...PLAN, commands: COMMANDS, pause: cooling.wait };
      const outcome = await differential(cluster, plan, reference);
      const { hits, coldReads } = await coldCountsOf(cluster, 1);
      const share = cooling.coldKeys / cooling.keys;
      const counts = `${Math.floor(100 * share)} % of the keys were cold; ${coldReads} cold reads, ${hits} hits`;
      assert.ok(share >= COLD_SHARE_MIN && coldReads >= COLD_SHARE_MIN * hits && hits > 0, counts);
      return `${outcome}; ${counts}`;
    });
  }
}

/** Fails unless the nodes have read cold values, and returns the text with their number. */
async function withColdReads(cluster: Cluster, text: string): Promise<string> {
  const counts = await Promise.all(cluster.ids.map((id) => coldCountsOf(cluster, id)));
  const reads = counts.reduce((sum, { coldReads }) => sum + coldReads, 0);
  assert.ok(reads > 0, 'no node has read a cold value');
  return `${text}; ${reads} cold reads`;
}

function onThreeNodes(): void {
  systemTest('three: values that leave meanwhile get the replies of Redis', async (fixture) => {
    const cluster = await fixture.cluster({ flags: UNSYNCED_FLAGS });
    const replies = await differential(cluster, { ...PLAN, commands: 4 * COMMANDS });
    return withColdReads(cluster, `${replies}; ${await dumps(cluster, PLAN.seed, COMMANDS / 100)}`);
  });
  systemTest('jobs: BullMQ completes every cold job through a kill', async (fixture) => {
    const cluster = await fixture.cluster({ flags: COLD_FLAGS });
    return withColdReads(cluster, await jobs(cluster, sized(400, 400, 20_000), sized(1, 1, 10)));
  });
  systemTest(
    'programs: real clients keep their cold writes through a kill',
    async (fixture) => {
      const installed = await install(fixture.folder);
      const cluster = await fixture.cluster({ flags: COLD_FLAGS });
      return withColdReads(cluster, await programs(fixture, installed, cluster));
    },
    { needs: ['redis-cli', 'redis-benchmark', 'python3', 'go'], from: 'full' },
  );
}

sideBySide(onLoneNodes, onThreeNodes);
