/**
 * The client libraries that a check covers, and their drivers (clients/conformance/README.md).
 *
 * - APEX_TEST_LANGUAGES=js,go chooses some of the libraries.
 * - APEX_TEST_SCRIPT=TEXT chooses the conformance scripts with this text in their name.
 * - APEX_TEST_WRITE_DOCS=1 rewrites the tables of the manual.
 */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { SCRIPTS, type Verdict } from '../../../clients/conformance/runner/corpus.ts';
import { Driver } from '../../../clients/conformance/runner/driver.ts';
import {
  folderOf,
  LANGUAGES,
  type Language,
} from '../../../clients/conformance/runner/languages.ts';
import type { Script } from '../../../clients/conformance/runner/script.ts';
import { BUILT, isInstalled, sh } from '../../../clients/conformance/runner/shell.ts';
import type { Fixture } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';

const { APEX_TEST_LANGUAGES, APEX_TEST_SCRIPT, APEX_TEST_WRITE_DOCS } = process.env;

export const SCRIPT_FILTER = APEX_TEST_SCRIPT ?? '';
export const WRITES_DOCS = Boolean(APEX_TEST_WRITE_DOCS);
/** For how long the libraries work while their nodes are killed or changed. */
export const KILL_SECONDS = sized(6, 21, 60);

const NAMES = LANGUAGES.map(({ name }) => name);
const asked = APEX_TEST_LANGUAGES ? APEX_TEST_LANGUAGES.split(',') : NAMES;
assert(
  asked.every((name) => NAMES.includes(name)),
  `APEX_TEST_LANGUAGES may have only ${NAMES.join(', ')}.`,
);

/** A missing toolchain fails in CI, where a skip would hide a broken client. */
function hasToolchain({ name, programs, toolchain }: Language): boolean {
  const missing = programs.filter((one) => !isInstalled(one));
  if (missing.length === 0) return true;
  const advice = `${missing.join(', ')} not found. Install ${toolchain}.`;
  assert(!('CI' in process.env), advice);
  console.log(`The ${name} client is skipped: ${advice}`);
  return false;
}

export const languages = LANGUAGES.filter((one) => asked.includes(one.name) && hasToolchain(one));
assert(languages.length > 0, 'No client is left to check.');
mkdirSync(BUILT, { recursive: true });

let built: Promise<unknown> | null = null;

export function buildDrivers(): Promise<unknown> {
  built ??= Promise.all(languages.map((language) => sh(language.buildDrivers, folderOf(language))));
  return built;
}

/** New processes for all languages, which end with the test. */
export function startBuiltDrivers({ defer }: Fixture): Driver[] {
  const entries = languages.flatMap(({ drivers }) => Object.entries(drivers));
  const drivers = entries.map((entry) => new Driver(...entry));
  defer(() => Promise.all(drivers.map((driver) => driver.stop())));
  return drivers;
}

export async function startDrivers(fixture: Fixture): Promise<Driver[]> {
  await buildDrivers();
  return startBuiltDrivers(fixture);
}

/** Works with all drivers at once. A failure names every driver that has failed. */
export async function withEach(
  drivers: readonly Driver[],
  work: (driver: Driver, at: number) => Promise<unknown>,
): Promise<void> {
  const results = await Promise.allSettled(drivers.map(work));
  const failures = results.flatMap((result, at) =>
    result.status === 'rejected' ? [`${drivers[at]!.name}: ${result.reason.stack}`] : [],
  );
  assert(failures.length === 0, failures.join('\n'));
}

export function askedScripts(): Script[] {
  const scripts = SCRIPTS.filter(({ name }) => name.includes(SCRIPT_FILTER));
  assert(scripts.length > 0, `no script has "${SCRIPT_FILTER}" in its name`);
  return scripts;
}

export async function verdictsOf(runs: AsyncIterable<Verdict>): Promise<Verdict[]> {
  const verdicts: Verdict[] = [];
  for await (const verdict of runs) verdicts.push(verdict);
  return verdicts;
}

/** Returns a summary. */
export function demandPassed(verdicts: readonly Verdict[]): string {
  const failures = verdicts
    .filter(({ state }) => state === 'failed')
    .map(({ driver, script, on, detail }) => `${driver}: ${script} (${on}): ${detail}`);
  assert(failures.length === 0, failures.join('\n'));
  return `${verdicts.filter(({ state }) => state === 'passed').length} runs of scripts`;
}
