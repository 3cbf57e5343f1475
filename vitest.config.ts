import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { defaultExclude, defineConfig } from 'vitest/config';

const { MUTANT = '' } = process.env;

const ALL = ['{src,sim,bench,test,deploy,ui/src,clients/js}/**/*.test.ts'];
/** These open no socket, start no process and mock no module. */
const MACHINES = [
  'src/{base,core,lua,stemmers,node}/**/*.test.ts',
  'sim/{budgets,check,faults,moves,mutants,run,scenarios,swim,workloads,world}/**/*.test.ts',
];

/** The slowest of them, which `npm test` leaves to `npm run ci`. */
const LONG = [
  'src/core/protocol/fuzz.test.ts',
  'src/core/engine/collections/{quota,reference,sequence}.test.ts',
  'src/core/{apply/shortcuts/shortcuts,engine/transactions/reference}.test.ts',
  'src/core/apply/{addresses,restored-keys}.test.ts',
  'src/core/{features/scripts/long,engine/table/large-records}.test.ts',
  'src/core/swim/{sweep,world}.test.ts',
  'src/core/wal/recovery/crash.test.ts',
  'src/node/clients/{grpc-limits,http-fuzz}.test.ts',
  'sim/budgets/{disk,log-bound}.test.ts',
  'sim/check/{linearizable/check,probes/probes,reference/etcd/store}.test.ts',
  'sim/run/{raft-trace,safety}.test.ts',
  'sim/swim/world.test.ts',
  'sim/scenarios/*/{client-pause,revocations}.test.ts',
  'sim/scenarios/*/{blocked-followers,costly-entries,forward-window,large-requests}.test.ts',
  'sim/scenarios/*/{low-disk-space,removed-members,rolling-restart,superseded-snapshots}.test.ts',
  'sim/scenarios/*/{audit,crash-points,discard-approval,full-disk,large-state,lease-time}.test.ts',
  'sim/scenarios/*/{mandates,member-changes,permanent-node-loss,slow-snapshots,snapshot-room}.test.ts',
  'sim/scenarios/*/{freed-state,state-divergence,store-replacement,unloaded-entries}.test.ts',
  'sim/scenarios/*/{all-faults,disk-damage,published-bugs,redis-failover,unsafe-power-loss}.test.ts',
  'sim/scenarios/*/{follower-overload,heavy-clients,large-replies,long-commands}.test.ts',
  'sim/scenarios/*/{blocking,direct-reads,directory,eviction,feeds,follow,groups,idle-workers}.test.ts',
  'sim/scenarios/*/{etcd-clients,etcd-snapshots,etcd-watch,pubsub,waiting-requests,watch}.test.ts',
];

/** The slowest tests with real sockets and processes. Only `npm run ci` runs them. */
const SLOW = [
  'src/**/{before,catching-up,encryption,large-pairs,races,standby,whole,upkeep}.test.ts',
  'src/cli/{audit,completion,copies,serve,user,bench/own-keys,client/value-files}.test.ts',
  'src/cli/{descriptor-limit,http-users,serve-environment}.test.ts',
  'src/backup/{archiving/archiver,cold,entries/omissions,long-keys,restart-check,set-back,standby/lost-source,standby/set-back}.test.ts',
  'src/backup/restore/{etcd,etcd-match,match,quota,tags}.test.ts',
  'src/backup/{incomplete,standby/settings}.test.ts',
  'src/{cli/serve/misplaced,operator/health/refusals,transfer/etcd/together}.test.ts',
  'src/transfer/{files,rdb}/round-trip.test.ts',
  'src/runtime/{access/refusals,members/{members,secret-host},tls/peers}.test.ts',
  'src/cli/{serve/settings,tls/revoke}.test.ts',
  'src/{backup/standby/{catalog,search-indexes},transfer/writer}.test.ts',
  'src/runtime/native/daemon.test.ts',
  'src/runtime/peers/diagnosis.test.ts',
  'src/test-server/{example,remote,server}.test.ts',
  'src/transfer/safety/second-check.test.ts',
  'sim/conformance/net.test.ts',
  'test/advice/pasted.test.ts',
  'test/released-levels/idempotence.test.ts',
  'test/deploy/{healthcheck,image,log-schemas,status}.test.ts',
];

/** Slow tests of the developers' own tools. Only `npm run ci` runs them. */
const TOOLS = [
  'bench/{memory/memory,path/path,cost/limits,compare/latency,driver/nodes}.test.ts',
  'sim/cli/{canaries,kills,main,twice}.test.ts',
  'test/tree/{purity,walls}.test.ts',
  'test/install/{bootstrap,dev-run,release,static-launcher}.test.ts',
  'test/{checks/engines,deploy/bench-graph,tree/{pure-types,scenarios}}.test.ts',
];

/** A test that does one of these would disturb the files after it, or be disturbed by earlier ones. */
const TOUCHES_PROCESS =
  /\bvi\.(mock|doMock|stubGlobal)|\bprocess\.(on\b|once|memoryUsage)|\bsetDefault/;

/** These get a new process each, which loads and optimizes the sources again. */
const ISOLATED = [
  // They test how the S3 library finds its credentials, and it has caches.
  'src/backup/places/bucket*.test.ts',
  'src/runtime/memory/*.test.ts',
  // It replaces functions of `node:fs` before the disk loads.
  'src/runtime/disk/plain-disk.test.ts',
  ...globSync(ALL, { cwd: import.meta.dirname, exclude: ['**/node_modules/**'] }).filter((file) =>
    TOUCHES_PROCESS.test(readFileSync(join(import.meta.dirname, file), 'utf8')),
  ),
];
const ELSEWHERE = [...defaultExclude, ...MACHINES, ...SLOW, ...TOOLS];

const SHARED_WORKERS = {
  // A worker loads and optimizes the sources once, for all of its files.
  isolate: false,
  setupFiles: ['test/testing/shared-worker.ts'],
};

const FOR_MACHINES = {
  ...SHARED_WORKERS,
  // Threads start faster than processes.
  pool: 'threads',
  restoreMocks: true,
  // They run at a low priority beside other stages, so they may wait long for a core.
  testTimeout: 1_200_000,
  hookTimeout: 1_200_000,
};

export default defineConfig({
  test: {
    // Node loads the sources itself, because Vite makes each use of an import a call.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // For the workers, and the processes that tests start. bin/kv uses the same folder.
    env: { NODE_COMPILE_CACHE: join(import.meta.dirname, 'node_modules/.cache/kv') },
    // MUTANT=id injects a known bug into the tests (docs/internals/testing.md#the-simulator).
    provide: { mutant: MUTANT },
    // Threads would share their descriptors. While one starts a program, the child holds a copy
    // of each. A port that another test has just closed would still accept connections.
    pool: 'forks',
    // The time budget assumes two cores (docs/internals/testing.md).
    maxWorkers: 2,
    // Only catches hangs: a shared machine may be ten times slower.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    passWithNoTests: false,
    cache: false,
    projects: [
      {
        extends: true,
        test: {
          name: 'machines',
          include: MACHINES,
          exclude: [...defaultExclude, ...LONG],
          ...FOR_MACHINES,
        },
      },
      { extends: true, test: { name: 'long', include: LONG, ...FOR_MACHINES } },
      {
        extends: true,
        test: {
          name: 'runtime',
          include: ALL,
          exclude: [...ELSEWHERE, ...ISOLATED],
          ...SHARED_WORKERS,
        },
      },
      {
        extends: true,
        test: {
          name: 'isolated',
          include: ISOLATED,
          exclude: ELSEWHERE,
          setupFiles: ['test/testing/mutant.ts'],
          // `vi.mock` needs Vitest's hooks in Node's loader.
          experimental: { nodeLoader: true },
        },
      },
      { extends: true, test: { name: 'slow', include: SLOW, ...SHARED_WORKERS } },
      { extends: true, test: { name: 'tools', include: TOOLS, ...SHARED_WORKERS } },
    ],
  },
});
