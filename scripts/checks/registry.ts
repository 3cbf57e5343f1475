/**
 * Every check and benchmark of the project. `npm run check -- NAME` runs one, and check.ts explains
 * the fields.
 *
 * A new check is one more row, in the commit that brings what it checks. test/checks/checks.real.test.ts fails for
 * a program that has no row, and for a list whose rows exceed its budget. The checks of one turn run
 * in the order of their rows.
 */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { type Check, SECONDS_WORD } from './check.ts';
import { ctestTally, mutantsTally, simulatorTally } from './tallies.ts';

const TSC = 'node node_modules/typescript/bin/tsc';
const CRUISE = 'depcruise --config .dependency-cruiser.mjs';
const SEEDS = 'node sim/cli/main.ts --jobs 2 --keep-going --json';
const NODE_TEST = 'node --test-force-exit --test-reporter=spec';

const TINY_RUNS = '--rounds 1 --seconds 0.05 --warm-up 100';

const VALKEY = 'build/valkey-9.1/bin';
/** It also has etcd, and a Prometheus that discovers pods. */
const KUBERNETES = 'build/kubernetes/bin';

const SYSTEM_FILES = globSync('test/system/**/*.system.ts', {
  cwd: join(import.meta.dirname, '../..'),
});

/** A row without a command line is the system test NAME.system.ts. */
type Row = Omit<Check, 'run'> & { readonly run?: string };

function systemTestLine(name: string): string {
  const file = SYSTEM_FILES.find((it) => it.endsWith(`/${name}.system.ts`));
  return `${NODE_TEST} ${file ?? `test/system/${name}/${name}.system.ts`}`;
}

const rows = (shared: Partial<Check>, checks: readonly Row[]): Check[] =>
  checks.map((check) => ({ run: systemTestLine(check.name), ...shared, ...check }));

// biome-ignore format: a table
const SOURCES = rows({ list: 'test', turn: 'shared' }, [
  // It shows that the machines and the simulator use no global of Node or of a browser.
  { name: 'types-pure', seconds: [8, 8], run: `${TSC} -p tsconfig.pure.json`, list: 'ci' },
  { name: 'types-all', seconds: [15, 15], run: `${TSC} -p tsconfig.json` },
  { name: 'types-dashboard', seconds: [6, 6], run: `${TSC} -p ui` },
  { name: 'types-js-client', seconds: [6, 6], run: `${TSC} -p clients/js` },
  { name: 'lint', seconds: [15, 15], run: 'biome check . --error-on-warnings --colors=off' },
  { name: 'file-sizes', seconds: [2, 2], run: 'node scripts/checks/file-sizes.ts', warns: true },
  { name: 'import-rules', seconds: [18, 18], run: `${CRUISE} src sim clients/js/src clients/conformance` },
]);

// biome-ignore format: a table
const UNIT_TESTS = rows({}, [
  { name: 'vitest-quick', seconds: [90, 90], run: 'vitest run --project quick', list: 'test' },
  { name: 'vitest-real', seconds: [400, 400], run: 'vitest run --project real --project isolated' },
  { name: 'vitest-tools', seconds: [170, 170], run: 'vitest run --project tool', share: 3 },
]);

/** These do not depend on timing. */
// biome-ignore format: a table
const BACKGROUND = rows({ turn: 'background' }, [
  { name: 'clients-build', seconds: [180, 180], share: 1 },
  { name: 'native-build', seconds: [300, 400], run: 'node scripts/checks/native.ts --build', short: '--short', share: 4, needs: 'cmake' },
  { name: 'vitest-long', seconds: [560, 560], run: 'vitest run --project long', hasDeadlines: true },
  { name: 'request-costs', seconds: [50, 50], run: 'node bench/main.ts cost --check', needs: 'native helper', hasDeadlines: true },
  { name: 'deployment-files', seconds: [60, 60], run: 'scripts/deploy/lint.sh' },
  { name: 'helm-render', seconds: [15, 15] },
  { name: 'first-seed', seconds: [15, 15], run: `${SEEDS} --seeds 1..1`, list: 'test', tally: simulatorTally },
  { name: 'simulator', seconds: [130, 1100], run: SEEDS, short: '--seeds 2..24', full: '--seeds 2..300', tally: simulatorTally },
  // The recorded seed usually kills, so in the short size a second job would only run a needless one.
  // The two rows above run the passing seeds without a mutant.
  { name: 'mutants', seconds: [220, 1870], run: 'node sim/cli/main.ts --recorded --seeds 1..100 --json', short: '--mutants short --jobs 1 --passing 1..24', full: '--mutants gate --jobs 2 --passing 1..300', tally: mutantsTally },
  // The check vitest-long runs these scenarios without a mutant.
  { name: 'scenario-mutants', seconds: [510, 510], run: 'node scripts/scenarios/main.ts --only-mutants', list: 'full', hasDeadlines: true },
  { name: 'limits-recall', seconds: [170, 170], list: 'full', hasDeadlines: true },
  // The short size has fixed seeds. The full one has 144 new seeds, and the mutants.
  { name: 'whole-copies', seconds: [40, 620], large: '', hasDeadlines: true },
  { name: 'secured', seconds: [450, 450], list: 'full', hasDeadlines: true, programs: KUBERNETES },
  { name: 'protected-mode', seconds: [15, 15], list: 'full', hasDeadlines: true },
  { name: 'peer-secret', seconds: [20, 90], hasDeadlines: true },
  { name: 'cold-redis', seconds: [30, 120], large: '', hasDeadlines: true },
  { name: 'value-repair', seconds: [10, 150], list: 'full', hasDeadlines: true },
  { name: 'long-replies', seconds: [40, 300], hasDeadlines: true },
  { name: 'large-values', seconds: [70, 70], large: '', list: 'full', hasDeadlines: true },
  { name: 'large-file', seconds: [40, 40], large: '', list: 'full', hasDeadlines: true },
  { name: 'git-package', seconds: [170, 170], large: '', list: 'full', hasDeadlines: true },
  // The seeds must run scripts. Each runs in every world.
  { name: 'engines', seconds: [60, 110], searchSeconds: 60, run: 'node scripts/engines/main.ts', short: '--seeds 5..5', full: `--from 5 --seconds ${SECONDS_WORD}`, large: `--seconds ${SECONDS_WORD}`, share: 3, hasDeadlines: true },
  // The short size has fixed seeds. The others draw new ones.
  { name: 'limits', seconds: [190, 140], searchSeconds: 100, share: 3, hasDeadlines: true },
]);

/** These searches draw new seeds. */
// biome-ignore format: a table
const SEARCHES = rows({ list: 'full' }, [
  { name: 'new-seeds', seconds: [30, 80], searchSeconds: 60, run: `${SEEDS} --seconds ${SECONDS_WORD}`, tally: simulatorTally },
  { name: 'simulated-moves', seconds: [30, 70], searchSeconds: 60, run: `${SEEDS} --world moves --seconds ${SECONDS_WORD}`, tally: simulatorTally },
  { name: 'simulated-reads', seconds: [30, 50], searchSeconds: 40, run: `${SEEDS} --world reads --seconds ${SECONDS_WORD}`, tally: simulatorTally },
  { name: 'fuzz-etcd', seconds: [30, 55], searchSeconds: 40, run: 'vitest run --testTimeout 3600000 node-http2 http-fuzz hpack.test grpc/codecs' },
  { name: 'fuzz-etcd-file', seconds: [20, 45], searchSeconds: 30, run: 'vitest run --testTimeout 3600000 src/transfer/etcd-file' },
  { name: 'fuzz-rdb', seconds: [20, 45], searchSeconds: 30, run: 'vitest run --testTimeout 3600000 restored-keys json-fuzz query-fuzz' },
  { name: 'fuzz-native', seconds: [120, 160], searchSeconds: 60, run: 'scripts/native-fuzz.sh', short: '2' },
  // It judges the growth of memory only in a run of a quarter of an hour or more.
  { name: 'soak', seconds: [80, 110], searchSeconds: 90, endlessSeconds: 1800 },
]);

/** These start real processes, and run one at a time. */
// biome-ignore format: a table
const SYSTEM_TESTS = rows({}, [
  { name: 'integration', seconds: [360, 400], large: '' },
  { name: 'redis', seconds: [140, 320], searchSeconds: 100 },
  { name: 'redelivery', seconds: [30, 700], large: '' },
  { name: 'memory-limit', seconds: [40, 300], large: '' },
  { name: 'logins', seconds: [25, 40] },

  { name: 'clients', seconds: [250, 330], large: '', share: 1, after: 'clients-build' },
  { name: 'members', seconds: [50, 90], share: 1, after: 'clients-build' },
  { name: 'etcd', seconds: [15, 15], share: 1 },

  { name: 'tutorial', seconds: [20, 20], share: 2 },
  { name: 'npm-start', seconds: [10, 10], share: 2 },
  { name: 'integration-script', seconds: [15, 15], run: 'scripts/integration-test.sh --only stop', share: 2 },
  { name: 'doctor', seconds: [45, 45], share: 2 },
  { name: 'production-guide', seconds: [230, 230], share: 2 },
  { name: 'npm-package', seconds: [200, 250], large: '', share: 2 },
  { name: 'dashboard', seconds: [200, 200], run: `${NODE_TEST} ui/test/dashboard.test.ts`, short: 'APEX_UI_LOOKS=one', full: 'APEX_UI_KEYS=1000000', share: 2 },

  { name: 'groups', seconds: [40, 150], large: '', share: 3 },
  { name: 'tag-patterns', seconds: [30, 50], share: 3 },
  { name: 'home-group', seconds: [20, 55], share: 3 },
  { name: 'poison', seconds: [35, 50], share: 3 },
  { name: 'backup', seconds: [30, 160], large: '', share: 3 },
  { name: 'backup-encrypted', seconds: [10, 40], share: 3 },
  { name: 'moving', seconds: [70, 330], large: '', share: 3 },
  { name: 'queues', seconds: [50, 190], large: '', share: 3 },
  { name: 'scripts', seconds: [35, 100], large: '', share: 3 },
  { name: 'long-scripts', seconds: [25, 100], large: '', share: 3 },

  { name: 'storms', seconds: [35, 80], large: '', share: 4 },
  { name: 'direct-reads', seconds: [90, 170], large: '', share: 4, needs: 'native helper' },
  { name: 'handshakes', seconds: [25, 35], share: 4 },
  // It shows that the benchmark runs and that every job is done. One round has no limits.
  { name: 'writes-benchmark', seconds: [20, 20], run: `node bench/main.ts writes --only bullmq,sidekiq,three,warm,takeover ${TINY_RUNS} --first 200`, share: 4, needs: 'native helper', programs: VALKEY },
]);

// biome-ignore format: a table
const FULL_ONLY = rows({ list: 'full' }, [
  { name: 'executable-build', seconds: [40, 40], run: 'scripts/release.sh --host' },
  { name: 'read-modes', seconds: [260, 260] },
  { name: 'resumed-watchers', seconds: [40, 40], run: 'node bench/main.ts resumed-watchers' },
  { name: 'etcd-haproxy', seconds: [15, 15] },
  { name: 'audit', seconds: [50, 50], large: '' },
  { name: 'alerts', seconds: [175, 175] },
  { name: 'tls', seconds: [35, 35] },
  { name: 'standby-drill', seconds: [130, 130] },
  { name: 'langgraph', seconds: [24, 24] },
  { name: 'memory', seconds: [130, 130], large: '' },
  { name: 'memory-collections', seconds: [160, 160], large: '' },
  { name: 'clients-released', seconds: [30, 30], after: 'clients-build' },
  { name: 'etcd-snapshots', seconds: [100, 100], large: '' },
  { name: 'kubernetes-api', seconds: [70, 70], large: '', programs: KUBERNETES },
  { name: 'etcd-move', seconds: [70, 70], programs: KUBERNETES },
  { name: 'etcd-move-latest', seconds: [70, 70] },
  { name: 'kubernetes-move', seconds: [100, 100], large: '', programs: KUBERNETES },
  { name: 'kubernetes-manifests', seconds: [50, 50], programs: KUBERNETES },
  { name: 'helm-chart', seconds: [210, 210], programs: KUBERNETES },
]);

/** These do not depend on timing either. They end the background, because two wait for a build. */
// biome-ignore format: a table
const FULL_BACKGROUND = rows({ list: 'full', turn: 'background', hasDeadlines: true }, [
  { name: 'manual-pages', seconds: [15, 40], large: '' },
  { name: 'etcd-operators', seconds: [15, 15], programs: KUBERNETES },
  { name: 'btrfs', seconds: [60, 60], run: 'scripts/btrfs-test.sh' },
  { name: 'executable', seconds: [60, 60], after: 'executable-build' },
  { name: 'image', seconds: [100, 100], after: 'executable-build' },
]);

/** These end the foreground, because they wait for the sanitized builds. */
// biome-ignore format: a table
const SANITIZED = rows({ share: 4, needs: 'cmake', after: 'native-build' }, [
  { name: 'storms-sanitized', seconds: [40, 40] },
  { name: 'direct-reads-sanitized', seconds: [50, 50], large: '' },
  { name: 'native', seconds: [80, 110], run: 'node scripts/checks/native.ts', short: '--short', tally: ctestTally },
]);

/** These judge waits or elections, so nothing runs beside them. */
// biome-ignore format: a table
const LAST = rows({ turn: 'last' }, [
  { name: 'heavy-commands', seconds: [170, 1100], large: '', share: 1 },
  { name: 'heavy-fan-out', seconds: [20, 20], list: 'full' },
  { name: 'heavy-coordination', seconds: [70, 70], list: 'full' },
  { name: 'heavy-huge', seconds: [90, 90], large: '', list: 'full' },
  { name: 'heavy-neighbour', seconds: [130, 130], large: '', list: 'full' },
  { name: 'heavy-appends', seconds: [35, 35], list: 'full' },
]);

/** Their limits hold only on a quiet machine, so the list `full` leaves them out. */
// biome-ignore format: a table
const BENCHMARKS = rows({ list: 'bench', short: '--rounds 1' }, [
  { name: 'bench-compare', run: 'node bench/main.ts --compare redis,etcd', programs: KUBERNETES },
  { name: 'bench-latency', run: 'node bench/main.ts --compare redis --rate 2000,20000', short: '--rounds 1 --seconds 10' },
  { name: 'bench-memory', run: 'node bench/main.ts memory', short: '' },
  { name: 'bench-backlog', run: 'node bench/main.ts backlog', short: '--only strings,list --strings-mib 1024 --list-mib 768 --memory-mib 512' },
  { name: 'bench-large', run: 'node bench/main.ts large', short: '--rounds 1 --jobs 64000' },
  { name: 'bench-gigabyte', run: 'node bench/memory/gigabyte.ts', short: '' },
  { name: 'bench-throughput', run: 'node bench/main.ts throughput' },
  { name: 'bench-profile', run: 'node bench/main.ts profile', short: '' },
  { name: 'bench-disk', run: 'node bench/main.ts disk' },
  { name: 'bench-net', run: 'node bench/main.ts net' },
  { name: 'bench-secure', run: 'node bench/main.ts secure' },
  { name: 'bench-valkey', run: 'node bench/main.ts valkey', programs: VALKEY },
  { name: 'bench-commands', run: 'node bench/main.ts commands --only commands,http,tools', short: '--ms 1 --ops 1000 --keys 10000', programs: VALKEY },
  { name: 'bench-writes', run: 'node bench/main.ts writes', short: TINY_RUNS, programs: VALKEY },
  { name: 'bench-regressions', run: 'node bench/main.ts regressions --against .', short: TINY_RUNS, programs: VALKEY },
  { name: 'bench-redelivery', run: 'node bench/main.ts redelivery', short: '--rounds 1 --jobs 500' },
  { name: 'bench-cache', run: 'node bench/main.ts cache', programs: VALKEY },
  { name: 'bench-follower-reads', run: 'node bench/main.ts follower-reads', programs: VALKEY },
  { name: 'bench-groups', run: 'node bench/main.ts groups' },
  { name: 'bench-path', run: 'node bench/main.ts path' },
  { name: 'bench-collections', run: 'node bench/main.ts collections', programs: VALKEY },
  { name: 'bench-collection-memory', run: 'node bench/main.ts collection-memory', short: '--mib 16 --bytes 200 --elements 600' },
  { name: 'bench-collection-sizes', run: 'node bench/main.ts collection-sizes', short: '--elements 100000' },
  { name: 'bench-copies', run: 'node bench/main.ts copies', short: '--data-mib 32' },
  { name: 'bench-etcd', run: 'node bench/main.ts etcd', programs: KUBERNETES },
  { name: 'bench-follow', run: 'node bench/main.ts follow', short: '' },
  { name: 'bench-ranges', run: 'node bench/main.ts ranges', short: '--keys 100000' },
  { name: 'bench-resp', run: 'node bench/main.ts resp' },
  { name: 'bench-scripts', run: 'node bench/main.ts scripts', programs: VALKEY },
  { name: 'bench-search', run: 'node bench/main.ts search', short: '--rounds 1 --documents 20000 --vectors 5000 --ops 5000', programs: 'build/redis-8.8/bin' },
  { name: 'bench-test-server', run: 'node bench/main.ts test-server', short: '' },
  { name: 'bench-usage', run: 'node bench/main.ts usage' },
  { name: 'bench-watch', run: 'node bench/main.ts watch', programs: KUBERNETES },
  { name: 'bench-clients', short: '' },
]);

export const CHECKS: readonly Check[] = [
  // It mostly waits, and its lone nodes need no election.
  { name: 'native-faults', seconds: [70, 70], run: 'scripts/native-faults.sh', turn: 'shared' },
  // These have lone nodes too, and judge only by counts and by lower bounds of time.
  ...rows({ turn: 'shared', needs: 'native helper' }, [
    { name: 'slow-syncs', seconds: [6, 6], share: 4 },
    { name: 'power-cut', seconds: [28, 28], large: '', list: 'full' },
  ]),
  ...SOURCES,
  ...UNIT_TESTS,
  ...BACKGROUND,
  ...SYSTEM_TESTS,
  ...SEARCHES,
  ...FULL_ONLY,
  ...FULL_BACKGROUND,
  ...SANITIZED,
  ...LAST,
  ...BENCHMARKS,
];
