/** Sends every command of the table with its heaviest inputs. None may cost the leader its place. */
import { COMMANDS } from '../../../src/core/protocol/resp/table.ts';
import type { Cluster } from '../harness/cluster.ts';
import { CheckFailed, demand } from '../harness/verdict.ts';
import { dataGroupOf, isOnCollections, scaled } from './data.ts';
import { runNative } from './native.ts';
import type { Options } from './options.ts';
import { RowTrial, type Sizes } from './row-trial.ts';
import { Target, type Timing } from './target.ts';

const PIPELINE = 300;
const SHORT_PIPELINE = 40;
/** The short form takes one in so many trials, and one form of each row. */
const SHORT_STRIDE = 8;
/** Storing a collection takes much longer than a string of its size, so the short form scales it. */
const SHORT_COLLECTION_SCALE = 1 / 16;
const SLOWEST_SHOWN = 10;

interface Trial {
  readonly name: string;
  /** If not `isHeavy`, it only checks that it can build a valid command. */
  run(target: Target, isHeavy: boolean): Promise<void>;
}

function trialsOf({ scale, isShort, seed, only }: Options): Trial[] {
  const sizes: Sizes = { scale, pipeline: scaled(isShort ? SHORT_PIPELINE : PIPELINE, scale) };
  // That command is meant to cost the leader its place.
  const rows = COMMANDS.filter(({ name }) => name !== 'sentinel|failover');
  const trials: Trial[] = rows.map((row) => ({
    name: row.name,
    async run(target, isHeavy) {
      const share = isShort && isOnCollections(dataGroupOf(row)) ? SHORT_COLLECTION_SCALE : 1;
      const trial = new RowTrial(row, target, { ...sizes, scale: scale * share });
      const forms = await trial.validForms();
      const chosen = forms[Math.floor(seed / SHORT_STRIDE) % forms.length]!;
      if (isHeavy) await trial.run(isShort ? [chosen] : forms);
    },
  }));
  trials.push({
    name: 'native',
    run: async (target, isHeavy) => (isHeavy ? await runNative(target, sizes) : undefined),
  });
  const unknown = only.find((name) => !trials.some((trial) => trial.name === name));
  demand(unknown === undefined, `--only: there is no command ${unknown}`);
  return trials.filter(({ name }) => only.length === 0 || only.includes(name));
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

export async function runCommands(cluster: Cluster, options: Options): Promise<boolean> {
  const { isShort, seed, only, roles } = options;
  const timings: Timing[] = [];
  let passed = 0;
  let failed = 0;
  let target: Target | null = null;
  if (isShort) console.log(`--seed ${seed}`);
  for (const [position, trial] of trialsOf(options).entries()) {
    const isHeavy = !isShort || only.length > 0 || (position + seed) % SHORT_STRIDE === 0;
    for (const role of roles) {
      if (isHeavy || target === null) target = await Target.find(cluster, role);
      const since = performance.now();
      const title = `${trial.name} at the ${role}`;
      try {
        await trial.run(target, isHeavy);
        if (isHeavy) await target.settle();
        passed++;
        if (isHeavy) console.log(`ok      ${title}, ${seconds(performance.now() - since)}`);
      } catch (error) {
        if (!(error instanceof CheckFailed)) throw error;
        failed++;
        console.log(`FAILED  ${title}: ${error.message}`);
      }
      for (const { what, ms } of target.timings.splice(0))
        timings.push({ what: `${what} (${role})`, ms });
    }
  }
  console.log('slowest:');
  for (const { what, ms } of timings.sort((a, b) => b.ms - a.ms).slice(0, SLOWEST_SHOWN)) {
    console.log(`${seconds(ms).padStart(9)}  ${what}`);
  }
  console.log(`${passed} passed, ${failed} failed`);
  return failed === 0;
}
