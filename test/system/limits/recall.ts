/** Checks that the search finds each known fault when its fix is taken out, and nothing with the fix. */
import { fileURLToPath } from 'node:url';
import { run } from '../harness/run.ts';
import { KNOWN_FAULTS } from './known-faults.ts';

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url));

const search = (seed: number, ...flags: string[]) =>
  run(process.execPath, [MAIN, '--seed', `${seed}`, '--no-shrink', ...flags]);

let [passed, failed] = [0, 0];

function note(holds: boolean, claim: string, output: string): void {
  console.log(holds ? `ok: ${claim}` : `FAILED: ${claim}\n${output}`);
  if (holds) passed++;
  else failed++;
}

for (const { id, seed, finding } of KNOWN_FAULTS) {
  const { status, out, complaints } = await search(seed, '--without', id);
  const advice = `If the draws have changed, find another seed with: main.ts --without ${id} --minutes 60`;
  note(status === 1 && finding.test(out), `seed ${seed} finds ${id}`, out + complaints + advice);
}
for (const seed of new Set(KNOWN_FAULTS.map((it) => it.seed))) {
  const { status, out, complaints } = await search(seed);
  note(status === 0, `seed ${seed} finds nothing with all fixes`, out + complaints);
}
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
