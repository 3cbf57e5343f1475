/** Turns the flags of integration-test.sh into a run of the check `integration`. */
import { spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { parseSeed } from '../sim/world/streams.ts';
import { SCENARIOS } from '../test/system/integration/catalog.ts';
import { RELEASES } from '../test/system/integration/released.ts';
import { titleOf } from '../test/system/integration/scenario.ts';

const TEST_FILE = 'test/system/integration/integration.system.ts';
const EXIT_USAGE = 2;

function refuse(message: string): never {
  console.error(message);
  process.exit(EXIT_USAGE);
}

function readFlags() {
  const options = {
    only: { type: 'string' },
    release: { type: 'string', default: '' },
    out: { type: 'string' },
    seed: { type: 'string', default: '1' },
    'lock-seconds': { type: 'string', default: '5' },
    'read-leases': { type: 'string' },
    'net-thread': { type: 'string' },
    keep: { type: 'boolean', default: false },
    short: { type: 'boolean', default: false },
  } as const;
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    return refuse((error as Error).message);
  }
}

const flags = readFlags();
const seed = parseSeed(flags.seed) ?? refuse(`--seed is a number, not ${flags.seed}`);
if (!(Number(flags['lock-seconds']) > 0)) {
  refuse(`--lock-seconds is a positive number, not ${flags['lock-seconds']}`);
}
for (const name of ['read-leases', 'net-thread'] as const) {
  if (!/^(on|off)$/.test(flags[name] ?? 'on')) refuse(`--${name} is on or off, not ${flags[name]}`);
}
const known = [...new Set(SCENARIOS.map(({ name }) => name))];
const names = flags.only?.split(',') ?? known;
for (const name of names) {
  if (!known.includes(name)) refuse(`no scenario ${name}; there are ${known.join(', ')}`);
}
const commits = RELEASES.map(({ commit }) => commit);
if (!['', ...commits].includes(flags.release)) {
  refuse(`no release ${flags.release}; there are ${commits.join(', ')}`);
}
const chosen = SCENARIOS.filter(
  ({ name, cluster, from }) =>
    names.includes(name) && cluster.endsWith(flags.release) && !(flags.short && from === 'full'),
);
if (chosen.length === 0) refuse('these flags leave no scenario to run');

const out = flags.out ?? (flags.keep ? mkdtempSync(join(tmpdir(), 'apex-kv-integration-')) : '');
const env = {
  ...process.env,
  APEX_TEST_SIZE: flags.short ? 'short' : 'large',
  APEX_TEST_SEED: seed,
  APEX_TEST_OUT: out,
  APEX_TEST_LOCK_SECONDS: flags['lock-seconds'],
  APEX_TEST_READ_LEASES: flags['read-leases'],
  APEX_TEST_NET_THREAD: flags['net-thread'],
};
const patterns = chosen.map((it) => `--test-name-pattern=${titleOf(it).replace(/\W/g, '\\$&')}`);
const args = ['--test-force-exit', '--test-reporter=spec', ...patterns, TEST_FILE];
const test = spawn(process.execPath, args, { env, stdio: 'inherit' });
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => test.kill(signal));
}
test.on('exit', (status) => {
  if (out !== '') console.log(`history.jsonl, logs and data: ${out}`);
  process.exitCode = status === 0 ? 0 : 1;
});
