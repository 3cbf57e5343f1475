/**
 * Makes a test of a scenario. After the scenario the clients pause, all written keys are read on every
 * node, the state hashes are compared, and the history is checked for linearizability.
 *
 * Scenarios that follow each other and name the same cluster share it, so each also keeps the writes
 * of the earlier ones. After a failure, the next scenario gets a new cluster.
 *
 * APEX_TEST_OUT names a folder that keeps history.jsonl, the logs and the data.
 */
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Streams } from '../../../sim/world/streams.ts';
import type { Cluster } from '../harness/cluster.ts';
import { type Fixture, shared, systemTest } from '../harness/fixture.ts';
import { chooseSeed } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { countDirectReads, hasReader, netThreadFlags } from './direct-reads.ts';
import { Load } from './load.ts';
import { leaseReads, setReadLeases } from './read-leases.ts';
import { Recorder } from './recorder.ts';
import { type Scenario, type Stage, titleOf } from './scenario.ts';

const CHECK_WITHIN_MS = 60_000;
const { APEX_TEST_OUT } = process.env;

/** The first two settings do not apply to a cluster that a scenario prepares. */
export interface Mode extends Pick<Stage, 'kills' | 'lockMs'> {
  /** Null: on at nodes 1 and 3. */
  readonly netThread: string | null;
  /** Null: on in the scenarios that are about reads. */
  readonly readLeases: string | null;
}

interface Loaded {
  readonly cluster: Cluster;
  readonly load: Load;
  readonly kind: Scenario['cluster'];
  readonly mode: Mode;
  hasLeases: boolean;
}

class Stages {
  readonly #fixture: Fixture;
  readonly #folder: string;
  readonly #recorder: Recorder;
  readonly #seed = `${chooseSeed()}`;
  /** How many clusters of each kind there have been. */
  readonly #boots = new Map<string, number>();
  #current: Loaded | null = null;

  constructor(fixture: Fixture) {
    this.#fixture = fixture;
    this.#folder = resolve(APEX_TEST_OUT || fixture.folder);
    mkdirSync(this.#folder, { recursive: true });
    this.#recorder = new Recorder(join(this.#folder, 'history.jsonl'));
    fixture.defer(() => this.#close().then(() => this.#recorder.close()));
  }

  async play(scenario: Scenario, mode: Mode, fixture: Fixture): Promise<string> {
    if (this.#current?.kind !== scenario.cluster || this.#current.mode !== mode) {
      await this.#close();
      this.#current = await this.#boot(scenario, mode);
    }
    try {
      const figures = await runAndVerify(scenario, this.#current, fixture);
      return [...figures, this.#checkHistory()].join('\n');
    } catch (error) {
      await this.#close();
      throw error;
    }
  }

  async #boot({ cluster: kind, prepare, flags = [] }: Scenario, mode: Mode): Promise<Loaded> {
    const number = (this.#boots.get(kind) ?? 0) + 1;
    this.#boots.set(kind, number);
    // The keys of the history begin with this name, so no two clusters may share it.
    const name = number === 1 ? kind : `${kind}-${number}`;
    const folder = join(this.#folder, name);
    mkdirSync(folder, { recursive: true });
    const cluster = await this.#fixture.cluster({
      name,
      folder,
      programs: (await prepare?.(folder)) ?? [],
      isProxied: kind === 'proxied',
      flags: (id) => [...flags, ...(prepare ? [] : netThreadFlags(mode.netThread, id))],
    });
    const load = new Load(cluster, this.#recorder, new Streams(this.#seed));
    return { cluster, load, kind, mode, hasLeases: false };
  }

  async #close(): Promise<void> {
    const current = this.#current;
    this.#current = null;
    await current?.cluster.close();
    await current?.load.close();
  }

  #checkHistory(): string {
    const { verdict, key, detail } = this.#recorder.checkHistory(CHECK_WITHIN_MS);
    const where = key === null ? '' : ` (key ${key})`;
    demand(verdict === 'linearizable', `the clients' history is ${verdict}${where}\n${detail}`);
    const { completed, unknown } = this.#recorder;
    return `linearizable so far: ${completed} operations answered, ${unknown} of unknown outcome`;
  }
}

async function runAndVerify(scenario: Scenario, loaded: Loaded, fixture: Fixture) {
  const { cluster, load, mode } = loaded;
  const isWanted = mode.readLeases === null ? scenario.isAboutReads : mode.readLeases === 'on';
  const hasLeases = isWanted === true && scenario.prepare === undefined;
  if (hasLeases !== loaded.hasLeases) await setReadLeases(cluster, hasLeases);
  loaded.hasLeases = hasLeases;
  if (scenario.startsEmpty !== true) load.work();
  const figures = await runCounted(scenario, { ...mode, fixture, cluster, load });
  await load.restAndVerify();
  return [
    ...figures,
    `${load.ledger.acknowledged.size} acknowledged writes found at every node; hashes agree`,
    ...(hasLeases ? [`${await leaseReads(cluster)} reads under a lease`] : []),
  ];
}

async function runCounted(scenario: Scenario, stage: Stage): Promise<readonly string[]> {
  if (!hasReader || scenario.isAboutReads !== true) return await scenario.run(stage);
  const count = await countDirectReads(stage.cluster);
  const figures = await scenario.run(stage);
  const reads = await count();
  demand(reads > 0, 'the native reader has answered no read');
  return [...figures, `${reads} direct reads`];
}

const stages = shared(async (fixture) => new Stages(fixture));

export function scenarioTest(scenario: Scenario, mode: Mode, suffix = ''): void {
  systemTest(
    titleOf(scenario) + suffix,
    async (fixture) => (await stages()).play(scenario, mode, fixture),
    { from: scenario.from ?? 'short' },
  );
}
