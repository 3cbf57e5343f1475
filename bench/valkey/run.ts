/**
 * `npm run bench -- valkey`: the requests that programs send, against Valkey with
 * `appendfsync always`.
 *
 * 1. Each setup gets new servers. They take a load in turns, in rotating order.
 * 2. The runs of the first `seconds` do not count. They find the rate, and let V8 compile.
 * 3. A run lasts about `seconds`, by the rate of the run before it.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cpuMicrosOf, isInstalled } from '../compare/processes.ts';
import { benchmarkOf, type Measured } from '../compare/redis-benchmark.ts';
import {
  type Arena,
  type Contestant,
  type Setup,
  startTree,
  startValkey,
  strangerAmong,
} from './contestants.ts';
import { type Load, loadsNamed, writeKeys } from './loads.ts';
import { directShareOf, rowsOf, type Series, type ValkeyRow } from './report.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

export interface ValkeyPlan {
  /** Valkey's program. */
  readonly server: string;
  readonly rounds: number;
  /** The length of a run. */
  readonly seconds: number;
  readonly setups: readonly Setup[];
  /** Names of loads, or of their sets. */
  readonly only: readonly string[];
  /** Further source trees. */
  readonly against: readonly string[];
  /** Whether a second Valkey takes part. */
  readonly noise: boolean;
  /** For `kv serve` of this tree. */
  readonly serveFlags: readonly string[];
}

interface Entry extends Pick<Series, 'name' | 'role'> {
  readonly contestant: Contestant;
}

function problemOf({ server, against, only, setups }: ValkeyPlan): string | null {
  const missing = [server, benchmarkOf(server)].find((program) => !isInstalled(program));
  if (missing !== undefined) {
    return (
      `${missing} was not found. Install Valkey 9.1, for example with\n` +
      '  micromamba create -p DIR -c conda-forge valkey-server=9.1\n' +
      'Then put DIR/bin on PATH, or pass --server DIR/bin/valkey-server.'
    );
  }
  const stranger = strangerAmong(against);
  if (stranger !== null) return stranger;
  const loads = loadsNamed(only);
  if (loads.some((load) => load.setups.some((setup) => setups.includes(setup)))) return null;
  return loads.map((load) => `${load.name} runs only with --setups ${load.setups}`).join('\n');
}

async function startAll(plan: ValkeyPlan, arena: Arena): Promise<Entry[]> {
  const entries: Entry[] = [];
  const add = async (
    name: string,
    role: Entry['role'],
    start: (at: Arena) => Promise<Contestant>,
  ) => {
    const contestant = await start({ ...arena, folder: join(arena.folder, `${entries.length}`) });
    if (!arena.isSecure) await writeKeys(plan.server, await contestant.entrance());
    entries.push({ name, role, contestant });
  };
  await add('this', 'subject', (at) => startTree(ROOT, plan.serveFlags, at));
  await add('Valkey', 'valkey', (at) => startValkey(plan.server, at));
  for (const tree of plan.against) await add(tree, 'tree', (at) => startTree(tree, [], at));
  if (plan.noise) await add('Valkey', 'noise', (at) => startValkey(plan.server, at));
  return entries;
}

/** Opens the load at one contestant, and warms it up. */
async function runnerOf(plan: ValkeyPlan, load: Load, entry: Entry, cleanup: DisposableStack) {
  const { contestant, name, role } = entry;
  const entrance = await contestant.entrance();
  const sender = cleanup.use(await load.open(plan.server, entrance));
  const inFlight = load.connections * load.pipeline;
  let rate = 100 * load.connections * load.pipeline ** 0.5;
  const run = async (): Promise<Measured> => {
    const requests = inFlight * Math.max(4, Math.ceil((rate * plan.seconds) / inFlight));
    await sender.prepare(requests);
    const before = entrance.pids.map(cpuMicrosOf);
    // valkey-benchmark counts whole milliseconds, so a very short run has no rate.
    rate = (await sender.send(requests)) || 1000 * requests;
    const micros = entrance.pids.map((pid, at) => (cpuMicrosOf(pid) - before[at]!) / requests);
    return { rate, micros };
  };
  const warmAt = performance.now() + 1000 * plan.seconds;
  while (performance.now() < warmAt) await run();
  const metrics = await contestant.metrics(entrance);
  const rounds: Measured[] = [];
  return {
    round: async () => void rounds.push(await run()),
    async series(): Promise<Series> {
      const directShare = directShareOf(metrics, await contestant.metrics(entrance));
      const hasNewLeader = `${(await contestant.entrance()).pids}` !== `${entrance.pids}`;
      return { name, role, rounds, directShare, hasNewLeader };
    },
  };
}

async function measure(plan: ValkeyPlan, load: Load, entries: readonly Entry[]): Promise<Series[]> {
  using cleanup = new DisposableStack();
  const runners = [];
  for (const entry of entries) runners.push(await runnerOf(plan, load, entry, cleanup));
  for (let round = 0; round < plan.rounds; round++) {
    for (const at of runners.keys()) await runners[(round + at) % runners.length]!.round();
  }
  return await Promise.all(runners.map((runner) => runner.series()));
}

/** Returns the rows, or why it cannot run. `onRow` gets each row as soon as it is measured. */
export async function runValkey(
  plan: ValkeyPlan,
  onRow: (row: ValkeyRow) => void,
): Promise<ValkeyRow[] | string> {
  const problem = problemOf(plan);
  if (problem !== null) return problem;
  const rows: ValkeyRow[] = [];
  for (const setup of plan.setups) {
    for (const isSecure of [false, true]) {
      const loads = loadsNamed(plan.only).filter(
        (load) => load.isSecure === isSecure && load.setups.includes(setup),
      );
      if (loads.length === 0) continue;
      await using cleanup = new AsyncDisposableStack();
      const folder = await mkdtemp(join(tmpdir(), 'apex-kv-bench-'));
      cleanup.defer(() => rm(folder, { recursive: true }));
      const entries = await startAll(plan, { setup, isSecure, folder, cleanup });
      for (const load of loads) {
        const measured = rowsOf(load, setup, await measure(plan, load, entries));
        measured.forEach(onRow);
        rows.push(...measured);
      }
    }
  }
  return rows;
}
