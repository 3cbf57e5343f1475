/**
 * Every check and benchmark of the project. `npm run check -- NAME` runs one, and check.ts explains
 * the fields.
 *
 * A new check is one more row, in the commit that brings what it checks. test/checks.test.ts fails for
 * a program that has no row. The checks of one turn run in the order of their rows.
 */
import type { Check } from './check.ts';
import { ctestTally, mutantsTally, simulatorTally } from './tallies.ts';

/** Two versions of TypeScript are installed, and either may own the command `tsc`. */
const TSC = 'node node_modules/typescript-7/bin/tsc';
/** Version 7 does not take a class from `require` as a type. */
const TSC_6 = 'node node_modules/typescript/bin/tsc';
const CRUISE = 'depcruise --config .dependency-cruiser.mjs';

const VALKEY = 'build/valkey-9.1/bin';
/** It also has etcd, and a Prometheus that discovers pods. */
const KUBERNETES = 'build/kubernetes/bin';

const CLIENT_CHECKS =
  'tests install snippets corpus counters locks kv-lock secure pubsub restore rollout ' +
  'test-corpus test-examples test-bugs';

const rows = (shared: Partial<Check>, checks: readonly Check[]): Check[] =>
  checks.map((check) => ({ ...shared, ...check }));

// biome-ignore format: a table
const SOURCES = rows({ list: 'test', turn: 'shared' }, [
  { name: 'types-pure', run: `${TSC} -p tsconfig.pure.json`, isCore: true },
  { name: 'types-sim', run: `${TSC} -p tsconfig.sim.json`, isCore: true },
  { name: 'types-all', run: `${TSC} -p tsconfig.json` },
  { name: 'types-dashboard', run: `${TSC} -p ui` },
  { name: 'types-js-client', run: `${TSC_6} -p clients/js` },
  { name: 'lint', run: 'biome check . --error-on-warnings --colors=off' },
  { name: 'file-sizes', run: 'node scripts/checks/file-sizes.ts', warns: true },
  { name: 'import-rules', run: `${CRUISE} src sim clients/js/src clients/conformance` },
  // The list `core` stays green when src/runtime and native are deleted.
  { name: 'import-rules-core', run: `${CRUISE} --exclude ^sim/conformance src/base src/core src/ports src/node sim`, list: 'core' },
]);

// biome-ignore format: a table
const UNIT_TESTS: readonly Check[] = [
  { name: 'vitest-core', run: 'vitest run --project machines --project long', list: 'core' },
  { name: 'vitest-machines', run: 'vitest run --project machines', test: '', short: '--project long', full: '--project long', list: 'test', turn: 'background', hasDeadlines: true },
  { name: 'vitest-runtime', run: 'vitest run --project runtime --project isolated', list: 'test' },
  { name: 'vitest-slow', run: 'vitest run --project slow --project tools' },
];

/** These do not depend on timing. */
// biome-ignore format: a table
const BACKGROUND = rows({ turn: 'background' }, [
  { name: 'clients-build', run: 'node test/system/clients/main.ts build' },
  // The seeds must run scripts. Each runs in every world.
  { name: 'engines', run: 'node scripts/engines/main.ts', short: '--seeds 5..5', full: '--seeds 1..20', hasDeadlines: true },
  { name: 'request-costs', run: 'node bench/main.ts cost --check', needs: 'native helper', hasDeadlines: true },
  { name: 'deployment-files', run: 'scripts/deploy/lint.sh' },
  { name: 'helm-render', run: 'node --test test/system/helm/render.ts' },
  { name: 'simulator', run: 'node sim/cli/main.ts --jobs 2 --keep-going --json', test: '--seeds 1..4', short: '--seeds 1..12', full: '--seeds 1..300', list: 'test', tally: simulatorTally },
  { name: 'simulated-moves', run: 'node sim/cli/main.ts --world moves --jobs 2 --keep-going --json --seeds 1..3000', list: 'full', tally: simulatorTally },
  // The short form has fixed seeds for about two minutes of one core. The full form draws new ones.
  { name: 'limits', run: 'node test/system/limits/main.ts', short: '--seed 2 --seeds 8 --short', full: '--minutes 60', hasDeadlines: true },
  // The recorded seed usually kills, so in the short form a second job would only run a needless one.
  { name: 'mutants', run: 'node sim/cli/main.ts --recorded --seeds 1..60 --json', short: '--mutants short --jobs 1', full: '--mutants gate --jobs 2', tally: mutantsTally },
  // It comes last because it uses both cores when the system tests have ended.
  { name: 'native-build', run: 'node scripts/checks/native.ts --build', short: '--short', needs: 'cmake' },
]);

/** These start real processes, and run one at a time. */
// biome-ignore format: a table
const SYSTEM_TESTS: readonly Check[] = [
  { name: 'tutorial', run: 'node test/system/tutorial/main.ts' },
  { name: 'npm-start', run: 'node test/system/npm-start/main.ts' },
  { name: 'integration', run: 'scripts/integration-test.sh', short: '--short', full: '--lock-seconds 60' },
  { name: 'storms', run: 'node test/system/storms/main.ts', short: '--scale 0.01', full: '--scale 1' },
  { name: 'direct-reads', run: 'node test/system/direct-reads/main.ts', short: '--short' },
  { name: 'handshakes', run: 'node test/system/handshakes/main.ts', short: '--nets node,native' },
  { name: 'logins', run: 'node test/system/handshakes/logins.ts', short: '--nets node,native --count 200' },
  { name: 'groups', run: 'node test/system/groups/main.ts', short: '--short' },
  { name: 'tag-patterns', run: 'node test/system/groups/tags.ts', short: '--short' },
  { name: 'backup', run: 'node test/system/backup/main.ts', short: '--short' },
  { name: 'backup-encrypted', run: 'node test/system/backup/encrypted.ts', short: '--short' },
  { name: 'poison', run: 'node test/system/poison/main.ts', short: 'runbook tools' },
  { name: 'moving', run: 'node test/system/moving/main.ts', short: '--short' },
  { name: 'doctor', run: 'node test/system/doctor/main.ts' },
  { name: 'redis', run: 'node scripts/redis/main.ts', short: '--commands 10000', full: '--commands 400000' },
  { name: 'scripts', run: 'node test/system/scripts/main.ts failover runaway', short: '--kills 2 --budget 200k --scripts 200' },
  { name: 'long-scripts', run: 'node test/system/scripts/main.ts long', short: '--budget 2M --keys 20000 --loops 4' },
  { name: 'queues', run: 'node test/system/queues/main.ts', short: '--short' },
  { name: 'etcd', run: 'node test/system/etcd/main.ts etcdctl' },
  // It fails at any election, so it must not share the cores with a build.
  { name: 'heavy-commands', run: 'node test/system/heavy/main.ts commands', short: '--short --seed 1', turn: 'last' },
  { name: 'npm-package', run: 'node scripts/package/check.ts tarball', short: '--short' },
  { name: 'production-guide', run: 'node scripts/deploy/production.ts' },
  { name: 'dashboard', run: 'node --test ui/test/dashboard.test.ts', short: 'APEX_UI_LOOKS=one', full: 'APEX_UI_KEYS=1000000' },
  { name: 'clients', run: `node test/system/clients/main.ts ${CLIENT_CHECKS}`, short: '--seconds 6', full: '--seconds 60 --long', after: 'clients-build' },
  { name: 'members', run: 'node test/system/members/main.ts', short: '--short', after: 'clients-build' },
];

/** The check `integration` mixes these modes. */
const READ_MODES = ['on', 'off'].flatMap((thread) =>
  ['on', 'off'].map((leases) => ({
    name: `thread-${thread}-leases-${leases}`,
    run: `scripts/integration-test.sh --only stop,kill,pause,crash,majority,partition --net-thread ${thread} --read-leases ${leases}`,
  })),
);

// biome-ignore format: a table
const FULL_ONLY = rows({ list: 'full' }, [
  ...READ_MODES,
  { name: 'fuzz-etcd', run: 'vitest run --testTimeout 3600000 node-http2 http-fuzz hpack.test grpc/codecs', full: 'APEX_FUZZ_RUNS=1000' },
  { name: 'resumed-watchers', run: 'node bench/resumed-watchers.ts' },
  { name: 'etcd-haproxy', run: 'node test/system/etcd/main.ts haproxy' },
  { name: 'fuzz-etcd-file', run: 'vitest run --testTimeout 3600000 src/transfer/etcd-file', full: 'APEX_FUZZ_RUNS=200000' },
  { name: 'fuzz-rdb', run: 'vitest run restored-keys', full: 'RDB_FUZZ_ROUNDS=300000' },
  { name: 'fuzz-native', run: 'scripts/native-fuzz.sh', short: '2', full: '60' },
  { name: 'scenario-mutants', run: 'node scripts/scenarios/main.ts' },
  { name: 'limits-recall', run: 'node test/system/limits/recall.ts' },
  { name: 'audit', run: 'node test/system/audit/main.ts', short: '--rounds 1', full: '--rounds 5' },
  { name: 'alerts', run: 'node test/system/alerts/main.ts' },
  { name: 'tls', run: 'node test/system/tls/main.ts' },
  { name: 'standby-drill', run: 'node test/system/standby/main.ts' },
  { name: 'memory', run: 'node test/system/memory/main.ts strings', short: '--quota-mib 256', full: '--quota-mib 1024 --largest-request' },
  { name: 'memory-collections', run: 'node test/system/memory/main.ts small-collections large-collections', short: '--quota-mib 64', full: '--quota-mib 1024' },
  { name: 'soak', run: 'node test/system/memory/soak.ts', short: '--minutes 1', full: '--minutes 30' },
  { name: 'large-file', run: 'node test/system/memory/large-file.ts', short: '64' },
  { name: 'heavy-fan-out', run: 'node test/system/heavy/main.ts fan-out', short: '--scale 0.1' },
  { name: 'heavy-coordination', run: 'node test/system/heavy/main.ts coordination', short: '--scale 0.1' },
  { name: 'heavy-huge', run: 'node test/system/heavy/main.ts huge', short: '--scale 0.1' },
  { name: 'heavy-neighbour', run: 'node test/system/heavy/main.ts neighbour', short: '--rounds 1' },
  { name: 'heavy-appends', run: 'node test/system/heavy/main.ts appends', short: '--rounds 1' },
  { name: 'clients-released', run: 'node test/system/clients/main.ts released', after: 'clients-build' },
  { name: 'btrfs', run: 'scripts/btrfs-test.sh' },
  { name: 'etcd-operators', run: 'node test/system/etcd/operators.ts', full: '--groups 3', programs: KUBERNETES },
  { name: 'etcd-snapshots', run: 'node test/system/etcd/snapshots/main.ts', full: '--mib 1024' },
  { name: 'kubernetes-api', run: 'node test/system/etcd/main.ts kubernetes', programs: KUBERNETES },
  { name: 'etcd-move', run: 'node test/system/etcd/move/main.ts', programs: KUBERNETES },
  { name: 'etcd-move-latest', run: 'node test/system/etcd/move/main.ts --etcd build/etcd-3.7/bin' },
  { name: 'kubernetes-move', run: 'node test/system/etcd/move/kubernetes.ts', short: '--objects 100 --untimed', programs: KUBERNETES },
  { name: 'kubernetes-manifests', run: 'node scripts/deploy/kubernetes.ts', programs: KUBERNETES },
  { name: 'helm-chart', run: 'node test/system/helm/main.ts', programs: KUBERNETES },
  { name: 'git-package', run: 'node scripts/package/check.ts git', short: '--short' },
  { name: 'executable-build', run: 'scripts/release.sh --host' },
  // It starts a name server, so it gets a network of its own.
  { name: 'executable', run: 'unshare --net sh -c "ip link set lo up && node scripts/package/check.ts static dist/kv"', after: 'executable-build' },
  { name: 'image', run: 'node scripts/deploy/image.ts', short: '--kv dist/kv', after: 'executable-build' },
]);

// biome-ignore format: a table
const SANITIZED = rows({ turn: 'last', needs: 'cmake' }, [
  // A small scale is enough: the helper's memory errors do not depend on volume.
  { name: 'storms-sanitized', run: 'node test/system/storms/main.ts --scale 0.001 --sanitized' },
  { name: 'direct-reads-sanitized', run: 'node test/system/direct-reads/main.ts churn --sanitized --net-thread on', short: '--short', full: 'equal' },
  { name: 'native', run: 'node scripts/checks/native.ts', short: '--short', tally: ctestTally },
]);

/** Their limits hold only on a quiet machine, so the list `full` leaves them out. */
// biome-ignore format: a table
const BENCHMARKS = rows({ list: 'bench', short: '--rounds 1' }, [
  { name: 'bench-compare', run: 'node bench/main.ts --compare redis,etcd', programs: KUBERNETES },
  { name: 'bench-latency', run: 'node bench/main.ts --compare redis --rate 2000,20000', short: '--rounds 1 --seconds 10' },
  { name: 'bench-memory', run: 'node bench/main.ts memory', short: '' },
  { name: 'bench-throughput', run: 'node bench/main.ts throughput' },
  { name: 'bench-profile', run: 'node bench/main.ts profile', short: '' },
  { name: 'bench-disk', run: 'node bench/main.ts disk' },
  { name: 'bench-net', run: 'node bench/main.ts net' },
  { name: 'bench-secure', run: 'node bench/main.ts secure' },
  { name: 'bench-valkey', run: 'node bench/main.ts valkey', programs: VALKEY },
  { name: 'bench-cache', run: 'node bench/main.ts cache', programs: VALKEY },
  { name: 'bench-follower-reads', run: 'node bench/main.ts follower-reads', programs: VALKEY },
  { name: 'bench-groups', run: 'node bench/main.ts groups' },
  { name: 'bench-path', run: 'node bench/main.ts path' },
  { name: 'bench-collections', run: 'node bench/collections.ts', programs: VALKEY },
  { name: 'bench-collection-memory', run: 'node bench/collection-memory.ts', short: '--mib 16 --bytes 200 --elements 600' },
  { name: 'bench-collection-sizes', run: 'node --expose-gc bench/collection-sizes.ts', short: '--elements 100000' },
  { name: 'bench-etcd', run: 'node bench/etcd.ts', programs: KUBERNETES },
  { name: 'bench-follow', run: 'node bench/follow.ts', short: '' },
  { name: 'bench-ranges', run: 'node bench/ranges.ts', short: '--keys 100000' },
  { name: 'bench-resp', run: 'node bench/resp.ts' },
  { name: 'bench-scripts', run: 'node bench/scripts.ts', programs: VALKEY },
  { name: 'bench-test-server', run: 'node bench/test-server.ts', short: '' },
  { name: 'bench-usage', run: 'node bench/usage.ts' },
  { name: 'bench-watch', run: 'node bench/watch.ts', programs: KUBERNETES },
  { name: 'bench-clients', run: 'node test/system/clients/main.ts bench', short: '--seconds 1' },
]);

export const CHECKS: readonly Check[] = [
  // It mostly waits, and its lone nodes need no election.
  { name: 'native-faults', run: 'scripts/native-faults.sh', turn: 'shared' },
  ...SOURCES,
  ...UNIT_TESTS,
  ...BACKGROUND,
  ...SYSTEM_TESTS,
  ...FULL_ONLY,
  ...SANITIZED,
  ...BENCHMARKS,
];
