/** Runs the scripts, and keeps the manual's table of features true. */
import assert from 'node:assert/strict';
import {
  runOnFake,
  runOnReal,
  SCRIPTS,
  type Verdict,
} from '../../../clients/conformance/runner/corpus.ts';
import { LANGUAGES } from '../../../clients/conformance/runner/languages.ts';
import { readTable, tableOf, writeTable } from '../../../clients/conformance/runner/manual.ts';
import type { Fixture } from '../harness/fixture.ts';
import {
  askedScripts,
  demandPassed,
  KILL_SECONDS,
  languages,
  startDrivers,
  verdictsOf,
  WRITES_DOCS,
} from './drivers.ts';

export async function corpus(fixture: Fixture): Promise<string> {
  const scripts = askedScripts();
  const onFake = async () => verdictsOf(runOnFake(scripts, await startDrivers(fixture)));
  const onReal = async () => {
    if (scripts.every(({ on }) => on === 'fake')) return [];
    const [drivers, cluster] = [await startDrivers(fixture), await fixture.cluster()];
    return await verdictsOf(runOnReal(scripts, drivers, cluster, KILL_SECONDS));
  };
  const verdicts = (await Promise.all([onFake(), onReal()])).flat();
  const summary = demandPassed(verdicts);
  if (scripts.length < SCRIPTS.length || languages.length < LANGUAGES.length) return summary;
  const table = featureTable(verdicts);
  if (WRITES_DOCS) writeTable('features', table);
  assert(
    readTable('features') === table,
    'The table of features in clients/conformance/README.md is outdated. APEX_TEST_WRITE_DOCS=1 rewrites it.',
  );
  return summary;
}

function featureTable(verdicts: readonly Verdict[]): string {
  const drivers = LANGUAGES.flatMap((language) => Object.keys(language.drivers));
  const rowOf = (driver: string) => {
    const stateOf = (script: string) =>
      verdicts.find((one) => one.script === script && one.driver === driver)?.state;
    const lacked = SCRIPTS.map(({ name }) => name).filter((name) => stateOf(name) !== 'passed');
    return [driver, `${SCRIPTS.length - lacked.length} scripts`, lacked.join(', ') || 'nothing'];
  };
  return tableOf([['client', 'passes', 'lacks'], ...drivers.map(rowOf)]);
}
