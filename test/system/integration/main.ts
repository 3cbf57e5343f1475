/**
 * scripts/integration-test.sh: real processes, real sockets, real disks.
 *
 *   --only NAME,…   run these scenarios, in the order of the list below
 *   --release COMMIT  run only the scenarios that open or upgrade this release
 *   --out DIR       keep history.jsonl, logs and data there. Default: a temporary folder that is
 *                   removed on success
 *   --seed N        seeds the clients' workload; timing is not deterministic
 *   --lock-seconds N  the least duration of the scenario `lock`. Default: 5
 *   --read-leases on|off  for all scenarios without an older release. Default: on for some
 *   --net-thread on|off   for the same scenarios. Default: on at nodes 1 and 3
 *   --keep          keep the temporary folder
 *   --short         `upgrade` starts only from the oldest release with one group, and from the latest
 *                   with four. `released-data` restarts and lists one node instead of all
 *
 * After each scenario the clients pause, all written keys are read on every node, and the state
 * hashes are compared. At the end the whole history is checked for linearizability.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parseSeed, Streams } from '../../../sim/world/streams.ts';
import { COMMANDS_LEVEL } from '../../../src/core/settings.ts';
import { Cluster } from '../harness/cluster.ts';
import { CheckFailed, demand, Skipped } from '../harness/verdict.ts';
import { countDirectReads, hasReader, netThreadFlags } from './direct-reads.ts';
import { Load } from './load.ts';
import { leaseReads, setReadLeases } from './read-leases.ts';
import { Recorder } from './recorder.ts';
import { RELEASES, releaseOf } from './released.ts';
import { type Scenario, type Stage, seconds } from './scenario.ts';
import { alone } from './scenarios/alone.ts';
import { crash } from './scenarios/crash.ts';
import { damage } from './scenarios/damage.ts';
import { grow } from './scenarios/grow.ts';
import { kill } from './scenarios/kill.ts';
import { lock } from './scenarios/lock.ts';
import { majority } from './scenarios/majority.ts';
import { originalCommands } from './scenarios/original-commands.ts';
import { partition } from './scenarios/partition.ts';
import { pause } from './scenarios/pause.ts';
import { refusals } from './scenarios/refusals.ts';
import { releasedBackup, releasedGroups } from './scenarios/released-groups.ts';
import { rolling } from './scenarios/rolling.ts';
import { stop } from './scenarios/stop.ts';
import { releasedData, upgrade } from './scenarios/upgrade.ts';
import { wipe } from './scenarios/wipe.ts';
import { wrongCluster } from './scenarios/wrong-cluster.ts';

const WITH_GROUPS = RELEASES.filter(({ featureLevel }) => featureLevel >= COMMANDS_LEVEL);
const UPGRADES = RELEASES.flatMap((release) =>
  WITH_GROUPS.includes(release) ? [rolling(release, 1), rolling(release, 4)] : [upgrade(release)],
);
const SCENARIOS: readonly Scenario[] = [
  stop,
  kill,
  pause,
  crash,
  lock,
  wipe,
  wrongCluster,
  damage,
  alone,
  refusals,
  originalCommands,
  majority,
  partition,
  ...RELEASES.map(releasedData),
  ...WITH_GROUPS.map(releasedGroups),
  ...WITH_GROUPS.map(releasedBackup),
  ...UPGRADES,
  grow(releaseOf('199d320')),
];
const NAMES = [...new Set(SCENARIOS.map(({ name }) => name))];
/** The short form upgrades the oldest release, and the latest with four groups. */
const NOT_IN_SHORT = UPGRADES.slice(1, -1);
/** These have read leases by default, and fail if the native reader has answered nothing. */
const ABOUT_READS: readonly Scenario[] = [pause, crash, partition];
const CHECK_WITHIN_MS = 60_000;
const EXIT_USAGE = 2;

interface Options {
  readonly scenarios: readonly Scenario[];
  readonly folder: string;
  readonly isKept: boolean;
  readonly seed: string;
  readonly lockMs: number;
  readonly isShort: boolean;
  /** The scenarios that run with read leases. */
  readonly leased: readonly Scenario[];
  readonly netThread: string | null;
}

/** Returns the options or an error message. */
function readOptions(argv: string[]): Options | string {
  const values = parse(argv);
  if (typeof values === 'string') return values;
  const seed = parseSeed(values.seed);
  if (seed === null) return `--seed is a number, not ${values.seed}`;
  const lockMs = Number(values['lock-seconds']) * 1000;
  if (!(lockMs > 0)) return `--lock-seconds is a positive number, not ${values['lock-seconds']}`;
  const leases = values['read-leases'];
  if (![undefined, 'on', 'off'].includes(leases))
    return `--read-leases is on or off, not ${leases}`;
  const leased = (leases === undefined ? ABOUT_READS : SCENARIOS).filter(
    ({ prepare }) => leases !== 'off' && prepare === undefined,
  );
  const netThread = values['net-thread'] ?? null;
  if (![null, 'on', 'off'].includes(netThread))
    return `--net-thread is on or off, not ${netThread}`;
  const names = values.only?.split(',') ?? NAMES;
  const unknown = names.find((name) => !NAMES.includes(name));
  if (unknown !== undefined) return `no scenario ${unknown}; there are ${NAMES.join(', ')}`;
  const { release = '' } = values;
  const commits = RELEASES.map(({ commit }) => commit);
  if (!['', ...commits].includes(release))
    return `no release ${release}; there are ${commits.join(', ')}`;
  const folder = resolve(values.out ?? mkdtempSync(join(tmpdir(), 'apex-kv-integration-')));
  mkdirSync(folder, { recursive: true });
  const isShort = values.short;
  const scenarios = SCENARIOS.filter(
    (it) =>
      names.includes(it.name) &&
      it.cluster.endsWith(release) &&
      !(isShort && NOT_IN_SHORT.includes(it)),
  );
  if (scenarios.length === 0) return 'these flags leave no scenario to run';
  const isKept = values.keep || values.out !== undefined;
  return { scenarios, folder, isKept, seed, lockMs, isShort, leased, netThread };
}

function parse(args: string[]) {
  try {
    const options = {
      only: { type: 'string' },
      release: { type: 'string' },
      out: { type: 'string' },
      seed: { type: 'string', default: '1' },
      'lock-seconds': { type: 'string', default: '5' },
      'read-leases': { type: 'string' },
      'net-thread': { type: 'string' },
      keep: { type: 'boolean', default: false },
      short: { type: 'boolean', default: false },
    } as const;
    return parseArgs({ args, options }).values;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

class Run {
  readonly #options: Options;
  readonly #recorder: Recorder;
  readonly #stages = new Map<Scenario['cluster'], Stage>();
  /** The clusters whose read leases are on. */
  readonly #leased = new Set<Cluster>();
  failed = 0;

  constructor(options: Options) {
    this.#options = options;
    this.#recorder = new Recorder(join(options.folder, 'history.jsonl'));
  }

  async all(): Promise<void> {
    for (const scenario of this.#options.scenarios) {
      // After a failure the cluster's state is unknown, so later results would mean nothing.
      if (this.failed > 0) say(`skip  ${scenario.name}`);
      else await this.#one(scenario);
    }
    await this.close();
    this.#checkHistory();
    await this.#recorder.close();
  }

  async close(): Promise<void> {
    for (const { cluster, load } of this.#stages.values()) {
      await cluster.close();
      await load.close();
    }
    this.#stages.clear();
  }

  async #one(scenario: Scenario): Promise<void> {
    const beganAt = performance.now();
    const failures: string[] = [];
    let figures: readonly string[] = [];
    try {
      const stage = await this.#stage(scenario);
      const isLeased = await this.#setLeases(scenario, stage.cluster);
      if (scenario.startsEmpty !== true) stage.load.work();
      figures = await runCounted(scenario, stage);
      await stage.load.restAndVerify();
      const { size } = stage.load.ledger.acknowledged;
      figures = [...figures, `${size} acknowledged writes found at every node; hashes agree`];
      if (isLeased)
        figures = [...figures, `${await leaseReads(stage.cluster)} reads under a lease`];
    } catch (error) {
      if (error instanceof Skipped) return say(`skip  ${scenario.name}: ${error.message}`);
      if (!(error instanceof CheckFailed)) throw error;
      failures.push(error.message);
    }
    this.failed += failures.length;
    const mark = failures.length === 0 ? 'ok  ' : 'FAIL';
    say(`${mark}  ${scenario.about} (${scenario.name}, ${seconds(performance.now() - beganAt)})`);
    for (const line of [...figures, ...failures]) say(`        ${line}`);
  }

  async #setLeases(scenario: Scenario, cluster: Cluster): Promise<boolean> {
    const isOn = this.#options.leased.includes(scenario);
    if (isOn !== this.#leased.has(cluster)) await setReadLeases(cluster, isOn);
    if (isOn) this.#leased.add(cluster);
    else this.#leased.delete(cluster);
    return isOn;
  }

  async #stage({ cluster: name, prepare, flags = [] }: Scenario): Promise<Stage> {
    const known = this.#stages.get(name);
    if (known !== undefined) return known;
    const folder = join(this.#options.folder, name);
    // A prepared cluster serves one scenario. These come last, and need no other cluster.
    if (prepare !== undefined) await this.close();
    mkdirSync(folder, { recursive: true });
    const programs = await prepare?.(folder);
    const argsOf = (own: readonly string[], id: number) => {
      const thread = prepare === undefined ? netThreadFlags(this.#options.netThread, id) : [];
      return ['serve', ...own, '--wal-dir', folder, ...flags, ...thread];
    };
    const cluster = await Cluster.boot({ name, folder, argsOf }, name === 'proxied', programs);
    const load = new Load(cluster, this.#recorder, new Streams(this.#options.seed));
    const { lockMs, isShort } = this.#options;
    const stage = { cluster, load, lockMs, isShort };
    this.#stages.set(name, stage);
    return stage;
  }

  #checkHistory(): void {
    const beganAt = performance.now();
    const { verdict, key, detail } = this.#recorder.checkHistory(CHECK_WITHIN_MS);
    const { completed, unknown } = this.#recorder;
    const isGood = verdict === 'linearizable';
    if (!isGood) this.failed++;
    const where = key === null ? '' : ` (key ${key})`;
    const took = seconds(performance.now() - beganAt);
    say(
      `${isGood ? 'ok  ' : 'FAIL'}  the clients' history is ${verdict}${where} (checked, ${took})`,
    );
    say(`        ${completed} operations answered, ${unknown} of unknown outcome`);
    if (detail !== '') say(detail.replaceAll(/^/gm, '        '));
  }
}

async function runCounted(scenario: Scenario, stage: Stage): Promise<readonly string[]> {
  if (!hasReader || !ABOUT_READS.includes(scenario)) return await scenario.run(stage);
  const count = await countDirectReads(stage.cluster);
  const figures = await scenario.run(stage);
  const reads = await count();
  demand(reads > 0, 'the native reader has answered no read');
  return [...figures, `${reads} direct reads`];
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

const options = readOptions(process.argv.slice(2));
if (typeof options === 'string') {
  process.stderr.write(`${options}\n`);
  process.exit(EXIT_USAGE);
}
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => process.exit(1));
}
const beganAt = performance.now();
const run = new Run(options);
await run.all();
if (run.failed === 0 && !options.isKept) rmSync(options.folder, { recursive: true });
else say(`history.jsonl, logs and data: ${options.folder}`);
const outcome = run.failed === 0 ? 'all passed' : `${run.failed} failed`;
say(`${outcome}, ${seconds(performance.now() - beganAt)}`);
process.exit(run.failed === 0 ? 0 : 1);
