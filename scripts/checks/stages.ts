/**
 * The lists of stages behind `npm test`, `npm run test:core` and `npm run ci`.
 *
 * A new kind of check is one more line in the right list, in the commit that brings what it checks.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Report, Stage, Turn } from './stage.ts';
import { ctestTally, mutantsTally, simulatorTally, vitestTally } from './tallies.ts';

/** The seeds that every change has to pass; nightly runs and hunts take others. */
const SIMULATOR_SEEDS = '1..12';

/** The seeds that are compared across engines, in both worlds. They must run scripts. */
const ENGINE_SEEDS = '5..5';
const ENGINES = ['node', 'scripts/engines/main.ts', '--seeds', ENGINE_SEEDS] as const;

/** The full minutes of the mirrors, the counters, the locks and the rollout are on demand. */
const CLIENT_CHECKS = [
  ...['tests', 'install', 'snippets', 'corpus', 'counters', 'locks', 'kv-lock'],
  ...['secure', 'pubsub', 'restore', 'rollout', '--seconds', '9'],
];

/** Twenty kills and the default budget are on demand. */
const SCRIPT_CHECKS = ['--kills', '3', '--budget', '200k'];

/** One in eight commands. All of them are on demand. */
const HEAVY_CHECKS = ['commands', '--short', '--seed', '1'];

/** Two versions of TypeScript are installed, and either may own the command `tsc`. */
const TSC = ['node', 'node_modules/typescript-7/bin/tsc'] as const;
/** Version 7 does not take a class from `require` as a type. */
const TSC_6 = ['node', 'node_modules/typescript/bin/tsc'] as const;

const BOTH_NETS = ['--nets', 'node,native'];
const LOGIN_CHECKS = [...BOTH_NETS, '--count', '200'];

/** `npm run ci`, `npm test` and `npm start` build this first, if they can. */
const ADDON = 'native/build/apex.node';

/** These tests stay green when src/runtime and native are deleted. */
const CORE_TESTS = ['--project', 'machines'];
const PRODUCT_TESTS = [...CORE_TESTS, '--project', 'isolated'];

export type ListName = 'test' | 'core' | 'ci';

export const listNames: readonly ListName[] = ['test', 'core', 'ci'];

export function stagesOf(list: ListName): readonly Stage[] {
  switch (list) {
    case 'core':
      return [types('pure'), types('sim'), coreImportRules, vitest('core', CORE_TESTS)];
    case 'test':
      return testStages('alone');
    case 'ci':
      return [
        ...testStages('background'),
        vitest('tools', ['--project', 'tools']),
        tool('deployment files', ['scripts/deploy/lint.sh']),
        ...native(),
        exclusive('native faults', ['scripts/native-faults.sh']),
        inTurn('background', mutants),
        exclusive(`engines (seeds ${ENGINE_SEEDS})`, ENGINES),
        exclusive('npm start', ['node', 'test/system/npm-start/main.ts']),
        exclusive('integration', ['scripts/integration-test.sh']),
        exclusive('storms', ['node', 'test/system/storms/main.ts', '--scale', '0.01']),
        sanitizedStorms(),
        exclusive('handshakes', ['node', 'test/system/handshakes/main.ts', ...BOTH_NETS]),
        exclusive('logins', ['node', 'test/system/handshakes/logins.ts', ...LOGIN_CHECKS]),
        exclusive('clients', ['node', 'test/system/clients/main.ts', ...CLIENT_CHECKS]),
        exclusive('members', ['node', 'test/system/members/main.ts', '--short']),
        exclusive('groups', ['node', 'test/system/groups/main.ts', '--short']),
        exclusive('backup', ['node', 'test/system/backup/main.ts', '--short']),
        exclusive('doctor', ['node', 'test/system/doctor/main.ts']),
        exclusive('redis', ['node', 'scripts/redis/main.ts']),
        exclusive('scripts', ['node', 'test/system/scripts/main.ts', ...SCRIPT_CHECKS]),
        exclusive('queues', ['node', 'test/system/queues/main.ts', '--short']),
        exclusive('heavy clients', ['node', 'test/system/heavy/main.ts', ...HEAVY_CHECKS]),
        exclusive('dashboard', ['node', '--test', 'ui/test/dashboard.test.ts']),
        exclusive('npm package', ['node', 'scripts/package/check.ts', 'tarball', '--short']),
        exclusive('production guide', ['node', 'scripts/deploy/production.ts']),
      ];
  }
}

/** The simulator does not depend on timing, so it can use the CPU time that long stages leave. */
function testStages(simulatorTurn: Turn): readonly Stage[] {
  return [
    types('pure'),
    types('sim'),
    types('all'),
    tool('types (dashboard)', [...TSC, '-p', 'ui']),
    tool('types (JavaScript client)', [...TSC_6, '-p', 'clients/js']),
    lint,
    fileSizes,
    importRules,
    vitest(existsSync(ADDON) ? 'all' : 'all, no native helper', PRODUCT_TESTS),
    ...simulator().map((stage) => inTurn(simulatorTurn, stage)),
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

function vitest(what: string, args: readonly string[]): Stage {
  const file = join(tmpdir(), `apex-kv-vitest-${process.pid}.json`);
  // The minimal reporter prints only failures, so they stand first in a log that is cut.
  const reporters = ['--reporter=minimal', '--reporter=json', `--outputFile.json=${file}`];
  const command: Stage['command'] = ['vitest', 'run', ...reporters, ...args];
  return runner(`vitest (${what})`, command, { file, tally: vitestTally });
}

function simulator(): readonly Stage[] {
  const args = ['--seeds', SIMULATOR_SEEDS, '--jobs', '2', '--keep-going', '--json'];
  const command: Stage['command'] = ['node', 'sim/cli/main.ts', ...args];
  return present(['sim/cli/main.ts']).map(() =>
    runner(`simulator (seeds ${SIMULATOR_SEEDS})`, command, { file: null, tally: simulatorTally }),
  );
}

/** The native helper's libraries, with sanitizers too. */
function native(): readonly Stage[] {
  if (!hasCMake()) return [tool('native: skipped, no cmake', ['true'])];
  const command: Stage['command'] = ['node', 'scripts/checks/native.ts'];
  return [
    inTurn('background', tool('native (build)', [...command, '--build'])),
    inTurn('last', runner('native (ctest)', command, { file: null, tally: ctestTally })),
  ];
}

/** A small scale is enough: the helper's memory errors do not depend on volume. */
function sanitizedStorms(): Stage {
  if (!hasCMake()) return tool('storms, sanitized: skipped, no cmake', ['true']);
  const command: Stage['command'] = ['node', 'test/system/storms/main.ts', '--scale', '0.001'];
  return inTurn('last', tool('storms, sanitized', [...command, '--sanitized']));
}

const hasCMake = (): boolean => spawnSync('cmake', ['--version']).status === 0;

/** The simulator must detect each injected bug. The whole gate is on demand. */
const HUNT = ['--recorded', '--seeds', '1..60', '--jobs', '2', '--json'];
const MUTANTS = ['--mutants', 'short', ...HUNT];
const mutants = runner('mutants (short)', ['node', 'sim/cli/main.ts', ...MUTANTS], {
  file: null,
  tally: mutantsTally,
});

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
