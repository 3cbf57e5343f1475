/**
 * The lists of stages behind `npm test`, `npm run test:core`, `npm run ci` and `npm run ci:full`.
 *
 * A new kind of check is one more line in the right list, in the commit that brings what it checks.
 * `ci` has every kind of check in a short form. `full` has the same stages with all repetitions.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Report, Stage, Turn } from './stage.ts';
import { ctestTally, mutantsTally, simulatorTally, vitestTally } from './tallies.ts';

/** The simulator's seeds for each list. Nightly runs and hunts take others. */
const SEEDS = { test: '1..4', ci: '1..12', full: '1..300' } as const;

const CLIENT_CHECKS =
  'tests install snippets corpus counters locks kv-lock secure pubsub restore rollout ' +
  'test-corpus test-examples test-bugs';

/** A command line, and the arguments that its short and its full form add. */
type Forms = readonly [name: string, line: string, short?: string, full?: string];

/** These start real processes, and run one at a time. Those that compile clients are not here. */
const SYSTEM_TESTS: readonly Forms[] = [
  ['npm start', 'node test/system/npm-start/main.ts'],
  ['integration', 'scripts/integration-test.sh', '--short', '--lock-seconds 60'],
  ['storms', 'node test/system/storms/main.ts', '--scale 0.01', '--scale 1'],
  ['direct reads', 'node test/system/direct-reads/main.ts', '--short'],
  ['handshakes', 'node test/system/handshakes/main.ts', '--nets node,native'],
  ['logins', 'node test/system/handshakes/logins.ts', '--nets node,native --count 200'],
  ['groups', 'node test/system/groups/main.ts', '--short'],
  ['tag patterns', 'node test/system/groups/tags.ts', '--short'],
  ['backup', 'node test/system/backup/main.ts', '--short'],
  ['moving', 'node test/system/moving/main.ts', '--short'],
  ['doctor', 'node test/system/doctor/main.ts'],
  ['redis', 'node scripts/redis/main.ts', '--commands 10000', '--commands 400000'],
  [
    'scripts',
    'node test/system/scripts/main.ts failover runaway',
    '--kills 2 --budget 200k --scripts 200',
  ],
  ['long scripts', 'node test/system/scripts/main.ts long', '--budget 2M --keys 20000 --loops 4'],
  ['queues', 'node test/system/queues/main.ts', '--short'],
  ['etcd', 'node test/system/etcd/main.ts'],
  ['heavy clients', 'node test/system/heavy/main.ts commands', '--short --seed 1'],
  ['npm package', 'node scripts/package/check.ts tarball', '--short'],
  ['production guide', 'node scripts/deploy/production.ts'],
];

/** Only in the full list. The machines' tests have the short form. */
const TRANSPORT_FUZZ: Forms = [
  "fuzzing etcd's transport",
  'env APEX_FUZZ_RUNS=1000 vitest run --testTimeout 3600000 node-http2 http-fuzz hpack.test grpc/codecs',
];

/** Only in the full list. Its stage `integration` mixes these modes. */
const READ_MODES: readonly Forms[] = ['on', 'off'].flatMap((thread) =>
  ['on', 'off'].map(
    (leases): Forms => [
      `integration, net thread ${thread}, read leases ${leases}`,
      `scripts/integration-test.sh --only stop,kill,pause,crash,majority,partition --net-thread ${thread} --read-leases ${leases}`,
    ],
  ),
);

/** Only in the full list. The simulator has the short form. */
const AUDIT_KILLS: Forms = ['audit trail', 'node test/system/audit/main.ts --rounds 5'];

const RDB_FUZZ: Forms = ['fuzzing RDB', 'env RDB_FUZZ_ROUNDS=300000 vitest run restored-keys'];

/** These use the programs that the stage `clients (build)` has compiled. */
const CLIENT_TESTS: readonly Forms[] = [
  [
    'clients',
    `node test/system/clients/main.ts ${CLIENT_CHECKS}`,
    '--seconds 6',
    '--seconds 60 --long',
  ],
  ['members', 'node test/system/members/main.ts', '--short'],
];

/** The seeds must run scripts. Each runs in both worlds. */
const ENGINES: Forms = ['engines', 'node scripts/engines/main.ts', '--seeds 5..5', '--seeds 1..20'];

/** The simulator must detect each injected bug. */
const MUTANTS: Forms = [
  'mutants',
  'node sim/cli/main.ts --recorded --seeds 1..60 --json',
  // The recorded seed usually kills, so a second job would only run a needless one beside it.
  '--mutants short --jobs 1',
  '--mutants gate --jobs 2',
];

/** Two versions of TypeScript are installed, and either may own the command `tsc`. */
const TSC = ['node', 'node_modules/typescript-7/bin/tsc'] as const;
/** Version 7 does not take a class from `require` as a type. */
const TSC_6 = ['node', 'node_modules/typescript/bin/tsc'] as const;

/** `npm run ci`, `npm test` and `npm start` build this first, if they can. */
const ADDON = 'native/build/apex.node';

export type ListName = 'test' | 'core' | 'ci' | 'full';

export const listNames: readonly ListName[] = ['test', 'core', 'ci', 'full'];

export function stagesOf(list: ListName): readonly Stage[] {
  switch (list) {
    case 'core':
      // These stay green when src/runtime and native are deleted.
      return [types('pure'), types('sim'), coreImportRules, vitest('core', ['machines', 'long'])];
    case 'test':
      return [...testStages(['machines']), simulator(SEEDS.test)];
    case 'ci':
    case 'full':
      return ciStages(list);
  }
}

function testStages(machines: readonly string[]): readonly Stage[] {
  return [
    types('pure'),
    types('sim'),
    types('all'),
    tool('types (dashboard)', [...TSC, '-p', 'ui']),
    tool('types (JavaScript client)', [...TSC_6, '-p', 'clients/js']),
    lint,
    fileSizes,
    importRules,
    { ...vitest('machines', machines), turn: 'background', hasDeadlines: true },
    vitest(existsSync(ADDON) ? 'runtime' : 'runtime, no native helper', ['runtime', 'isolated']),
  ];
}

/** The stages of one turn run in this order. */
function ciStages(list: 'ci' | 'full'): readonly Stage[] {
  const isFull = list === 'full';
  const inForm = ([name, line, short = '', full = '']: Forms): Stage => {
    const [program, ...args] = `${line} ${isFull ? full : short}`.trim().split(' ');
    return exclusive(name, [program!, ...args]);
  };
  const buildClients = inForm(['clients (build)', 'node test/system/clients/main.ts build']);
  const uiForm = isFull ? 'APEX_UI_KEYS=1000000' : 'APEX_UI_LOOKS=one';
  return [
    // It mostly waits, and its lone nodes need no election.
    tool('native faults', ['scripts/native-faults.sh']),
    ...testStages(['machines', 'long']),
    vitest('slow, tools', ['slow', 'tools']),
    inTurn('background', buildClients),
    { ...inForm(ENGINES), turn: 'background', hasDeadlines: true },
    requestCosts(),
    inTurn('background', tool('deployment files', ['scripts/deploy/lint.sh'])),
    simulator(SEEDS[list]),
    sanitizedStorms(),
    sanitizedReads(isFull),
    ...native(isFull),
    { ...inForm(MUTANTS), turn: 'background', report: { file: null, tally: mutantsTally } },
    ...SYSTEM_TESTS.map(inForm),
    ...(isFull ? [...READ_MODES, TRANSPORT_FUZZ, RDB_FUZZ, AUDIT_KILLS].map(inForm) : []),
    exclusive('dashboard', ['env', uiForm, 'node', '--test', 'ui/test/dashboard.test.ts']),
    ...CLIENT_TESTS.map((forms) => ({ ...inForm(forms), after: buildClients.name })),
  ];
}

const lint = tool('lint', ['biome', 'check', '.', '--error-on-warnings', '--colors=off']);
const fileSizes: Stage = {
  ...tool('file sizes', ['node', 'scripts/checks/file-sizes.ts']),
  warns: true,
};

const CRUISE = ['depcruise', '--config', '.dependency-cruiser.mjs'] as const;
const importRules = tool('import rules', [
  ...CRUISE,
  ...present(['src', 'sim', 'clients/js/src', 'clients/conformance']),
]);
/** Excludes code that imports src/runtime, which may be absent. */
const coreImportRules = tool('import rules (core)', [
  ...CRUISE,
  '--exclude',
  '^sim/conformance',
  ...['src/base', 'src/core', 'src/ports', 'src/node', 'sim'],
]);

function types(project: 'pure' | 'sim' | 'all'): Stage {
  const file = project === 'all' ? 'tsconfig.json' : `tsconfig.${project}.json`;
  return tool(`types (${project})`, [...TSC, '-p', file]);
}

function vitest(what: string, projects: readonly string[]): Stage {
  const file = join(tmpdir(), `apex-kv-vitest-${process.pid}-${projects[0]}.json`);
  // The minimal reporter prints only failures, so they stand first in a log that is cut.
  const reporters = ['--reporter=minimal', '--reporter=json', `--outputFile.json=${file}`];
  const chosen = projects.flatMap((project) => ['--project', project]);
  const command: Stage['command'] = ['vitest', 'run', ...reporters, ...chosen];
  return runner(`vitest (${what})`, command, { file, tally: vitestTally });
}

function simulator(seeds: string): Stage {
  const args = ['--seeds', seeds, '--jobs', '2', '--keep-going', '--json'];
  const command: Stage['command'] = ['node', 'sim/cli/main.ts', ...args];
  const report = { file: null, tally: simulatorTally };
  return inTurn('background', runner(`simulator (seeds ${seeds})`, command, report));
}

/** The native helper's libraries, with sanitizers too. */
function native(isFull: boolean): readonly Stage[] {
  if (!hasCMake()) return [tool('native: skipped, no cmake', ['true'])];
  const form = isFull ? [] : ['--short'];
  const command: Stage['command'] = ['node', 'scripts/checks/native.ts', ...form];
  return [
    inTurn('background', tool('native (build)', [...command, '--build'])),
    inTurn('last', runner('native (ctest)', command, { file: null, tally: ctestTally })),
  ];
}

/** It counts in virtual time, so other stages cannot disturb it. */
function requestCosts(): Stage {
  if (!existsSync(ADDON)) return tool('request costs: skipped, no native helper', ['true']);
  const stage = tool('request costs', ['node', 'bench/main.ts', 'cost', '--check']);
  return { ...stage, turn: 'background', hasDeadlines: true };
}

/** A small scale is enough: the helper's memory errors do not depend on volume. */
function sanitizedStorms(): Stage {
  if (!hasCMake()) return tool('storms, sanitized: skipped, no cmake', ['true']);
  const command: Stage['command'] = ['node', 'test/system/storms/main.ts', '--scale', '0.001'];
  return inTurn('last', tool('storms, sanitized', [...command, '--sanitized']));
}

function sanitizedReads(isFull: boolean): Stage {
  if (!hasCMake()) return tool('direct reads, sanitized: skipped, no cmake', ['true']);
  const args = ['churn', '--sanitized', '--net-thread', 'on', ...(isFull ? [] : ['--short'])];
  const command: Stage['command'] = ['node', 'test/system/direct-reads/main.ts', ...args];
  return inTurn('last', tool('direct reads, sanitized', command));
}

const hasCMake = (): boolean => spawnSync('cmake', ['--version']).status === 0;

function tool(name: string, command: Stage['command']): Stage {
  return { name, command, turn: 'shared', report: null };
}

const inTurn = (turn: Turn, stage: Stage): Stage => ({ ...stage, turn });

/** A stage that starts real processes and needs the whole machine. */
function exclusive(name: string, command: Stage['command']): Stage {
  return { name, command, turn: 'alone', report: null };
}

function runner(name: string, command: Stage['command'], report: Report): Stage {
  return { name, command, turn: 'alone', report };
}

function present(paths: readonly string[]): readonly string[] {
  return paths.filter((path) => existsSync(path));
}
