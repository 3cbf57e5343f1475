/** The flags of `npm run bench -- memory`. */
import { defineBenchmark } from '../driver/benchmark.ts';
import * as flag from '../driver/flags.ts';
import { memoryJson, memoryTable } from './report.ts';
import { isPassed, runMemory } from './run.ts';

const FLAGS = {
  keys: flag.integer('keys', 500_000, [1, 50_000_000]),
  valueBytes: flag.integer('size of a value', 100, [0, 2 ** 20]),
  churnMib: flag.integer('overwrites after that, in MiB', 1024, [1, 1_000_000]),
};

export const benchmark = defineBenchmark(FLAGS, async ({ churnMib, ...plan }) => {
  const finding = await runMemory({ ...plan, churnBytes: churnMib * 2 ** 20 });
  return { text: memoryTable(finding), json: memoryJson(finding), isPassed: isPassed(finding) };
});
