/**
 * The one way to write a system test: `systemTest` gives a test of node:test a fixture, which has a
 * folder, boots clusters, and cleans up.
 *
 * 1. A check is a file `NAME.system.ts`. `npm run check -- NAME --only PATTERN` runs some of its
 *    tests, so a test never depends on an earlier one. Tests share costly set-up through `shared`.
 * 2. Cleanups run in reverse order, also after a failure or a signal.
 * 3. A failed test keeps its folder with the nodes' logs, and names it.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, type TestContext, test } from 'node:test';
import { freePort } from '../../../src/runtime/testing/ports.ts';
import { bootClosed } from './closed-cluster.ts';
import { Cluster, type ClusterPlan } from './cluster.ts';
import type { Program } from './node-process.ts';
import { type CommandLine, type RunOptions, Started } from './programs.ts';
import { repeat } from './repeat.ts';
import { Site } from './site.ts';
import { SIZE, SIZES, type Size } from './size.ts';
import { demand, Skipped } from './verdict.ts';

/** A shell reports a process that a signal has ended as this number plus the signal's. */
const SIGNAL_BASE = 128;
const KEPT_MIB_MAX = 512;

export interface ClusterOptions extends Partial<Omit<ClusterPlan, 'taken'>> {
  /** Further flags of `kv serve`, for every node or by its id. They are read at each start. */
  readonly flags?: readonly string[] | ((id: number) => readonly string[]);
  /** The cluster requires TLS and a login from its start. */
  readonly isClosed?: boolean;
  /** What each node runs, in the order of the ids. The default is this version. */
  readonly programs?: readonly Program[];
  /** Peer traffic goes through proxies, so that `isolate` can cut it. */
  readonly isProxied?: boolean;
}

/** The fixtures that have not cleaned up yet, oldest first. */
const open = new Set<Fixture>();
/** No cluster of this process takes the ports of a node that is down. */
const takenPorts = new Set<number>();
let hasAnyTestFailed = false;
let wasSignalled = false;
/** The tests of this file that have not run to their end. */
let unfinishedTests = 0;

export class Fixture {
  readonly folder = mkdtempSync(join(tmpdir(), 'apex-kv-system-'));
  readonly #closing = new AbortController();
  /** It is aborted before the first cleanup, for work that would start further processes. */
  readonly ending = this.#closing.signal;
  readonly #cleanups: (() => unknown)[] = [];
  readonly #clusters: Cluster[] = [];
  readonly #ports: number[] = [];

  constructor() {
    open.add(this);
  }

  /** Runs `cleanup` when the test has ended. */
  readonly defer = (cleanup: () => unknown): void => {
    this.#cleanups.push(cleanup);
  };

  /** Boots a cluster, by default of three nodes, and waits until it is ready. */
  async cluster(options: ClusterOptions = {}): Promise<Cluster> {
    const { flags = [], programs, isProxied = false, isClosed = false, ...plan } = options;
    const name = plan.name ?? `cluster-${this.#cleanups.length + 1}`;
    const folder = plan.folder ?? join(this.folder, name);
    const flagsOf = typeof flags === 'function' ? flags : () => flags;
    const argsOf = (own: readonly string[], id: number) => [
      'serve',
      ...own,
      '--wal-dir',
      folder,
      ...flagsOf(id),
    ];
    const whole = { argsOf, ...plan, name, folder, taken: takenPorts };
    const booting = (isClosed ? bootClosed : Cluster.boot)(whole, isProxied, programs);
    // A cluster that fails to boot has closed itself.
    this.defer(() => booting.then((cluster) => cluster.close()).catch(() => {}));
    const cluster = await booting;
    this.#clusters.push(cluster);
    return cluster;
  }

  /** Boots a cluster, with `kv` and a client for it. */
  async site(options: ClusterOptions = {}): Promise<Site> {
    return new Site(this, await this.cluster(options), options.isClosed ?? false);
  }

  /** Starts a program. When the test ends, it is killed and its output is written to the folder. */
  start(command: CommandLine, options: RunOptions = {}): Started {
    const started = new Started(command, options);
    const name = `program-${this.#cleanups.length + 1}.log`;
    this.defer(async () => {
      await started.kill();
      this.write(name, `${command.join(' ')}\n${started.output}`);
    });
    return started;
  }

  /** Calls `step` again and again, until the returned function is called or the test ends. */
  repeat(step: (turn: number) => Promise<unknown>, pauseMs = 0): () => Promise<number> {
    const errors: unknown[] = [];
    const watched = (turn: number) =>
      step(turn).catch((error) => {
        if (!this.ending.aborted) errors.push(error);
        throw error;
      });
    const stop = repeat(watched, pauseMs);
    let wasStopped = false;
    this.defer(() => {
      void stop();
      // A test that never asks for the result must still learn that its load has died.
      if (!wasStopped && errors.length > 0) throw errors[0];
    });
    return () => {
      wasStopped = true;
      return stop();
    };
  }

  /** A new folder within the test's own. */
  emptyFolder(): string {
    return mkdtempSync(join(this.folder, 'in-'));
  }

  /** A free port that no node of this process has, also none that is down. */
  async port(): Promise<number> {
    const port = await freePort(takenPorts);
    this.#ports.push(port);
    return port;
  }

  /** Writes a file into the folder, and returns its path. */
  write(name: string, content: string | Uint8Array): string {
    const path = join(this.folder, name);
    writeFileSync(path, content);
    return path;
  }

  /** Runs one part of a long test, and prints its time and the text that it returns. */
  async step(name: string, work: () => Promise<unknown>): Promise<void> {
    const began = performance.now();
    const result = await work();
    const seconds = ((performance.now() - began) / 1000).toFixed(1);
    console.log(`  ${name}${typeof result === 'string' ? `: ${result}` : ''} (${seconds} s)`);
  }

  /** Every cleanup runs, even if an earlier one throws. */
  async close(keepsFolder: boolean): Promise<void> {
    if (!open.delete(this)) return;
    this.#closing.abort();
    const errors: unknown[] = [];
    for (const cleanup of this.#cleanups.reverse()) {
      try {
        await cleanup();
      } catch (error) {
        errors.push(error);
      }
    }
    const members = this.#clusters.flatMap((cluster) => cluster.members);
    for (const port of [...this.#ports, ...members.map((member) => member.port)]) {
      for (const offset of [0, 1000, 2000]) takenPorts.delete(port + offset);
    }
    const isKept = (keepsFolder || errors.length > 0) && readdirSync(this.folder).length > 0;
    if (isKept) keepWithinLimit(this.folder);
    else rmSync(this.folder, { recursive: true, force: true });
    if (errors.length > 0) throw new AggregateError(errors, 'A cleanup failed.');
  }
}

/** A list goes on after a failure, so gigabytes of data from each one would fill the disk. */
function keepWithinLimit(folder: string): void {
  const usage = spawnSync('du', ['-smx', folder], { encoding: 'utf8' }).stdout;
  const isTooLarge = Number.parseInt(usage, 10) > KEPT_MIB_MAX;
  if (isTooLarge)
    spawnSync('find', [folder, '-xdev', '-type', 'f', '!', '-name', '*.log', '-delete']);
  console.log(`The logs are in ${folder}.${isTooLarge ? ' Its data was too large to keep.' : ''}`);
}

export interface TestOptions {
  /** The smallest size that has the test. The default is `short`. */
  readonly from?: Size;
  /** Programs that must be on the PATH, and `root` for that user. The test fails without them. */
  readonly needs?: readonly string[];
}

/** A text that the test returns is printed beside its result. Throwing `Skipped` skips the test. */
export type TestBody = (fixture: Fixture) => Promise<unknown>;

export function systemTest(name: string, body: TestBody, options: TestOptions = {}): void {
  if (SIZES.indexOf(SIZE) < SIZES.indexOf(options.from ?? 'short')) return;
  unfinishedTests++;
  void test(name, async (context: TestContext) => {
    if (wasSignalled) return context.skip('a signal has stopped the check');
    for (const need of options.needs ?? []) demandPresent(need);
    const fixture = new Fixture();
    // The hook also runs when an uncaught error has ended the test.
    context.after(() => {
      hasAnyTestFailed ||= !context.passed;
      return fixture.close(!context.passed);
    });
    try {
      const result = await body(fixture);
      unfinishedTests--;
      if (typeof result === 'string' && result !== '') context.diagnostic(result);
    } catch (error) {
      if (!(error instanceof Skipped)) throw error;
      context.skip(error.message);
    }
  });
}

/** The last test of a file, about what the others have covered. It needs all of them to have passed. */
export function coverageTest(name: string, check: () => void): void {
  systemTest(name, async () => {
    if (unfinishedTests > 1) throw new Skipped('another test has failed or was left out');
    check();
  });
}

/** Each lane declares tests, which run in turn. The lanes run at the same time. */
export function sideBySide(...lanes: readonly (() => void)[]): void {
  void describe('side by side', { concurrency: true }, () => {
    for (const [at, lane] of lanes.entries()) void describe(`${at + 1}`, { concurrency: 1 }, lane);
  });
}

/** Sets something up for the first test that asks for it, and keeps it until the file's end. */
export function shared<Value>(setUp: (fixture: Fixture) => Promise<Value>): () => Promise<Value> {
  let value: Promise<Value> | null = null;
  return () => {
    value ??= setUp(new Fixture());
    return value;
  };
}

function demandPresent(need: string): void {
  if (need === 'root') demand(process.getuid?.() === 0, 'This test must run as root.');
  else {
    const { status } = spawnSync('sh', ['-c', 'command -v "$0"', need]);
    demand(status === 0, `This test needs ${need}, which is not on the PATH.`);
  }
}

async function closeAll(keepsFolders: boolean): Promise<void> {
  const errors: unknown[] = [];
  for (const fixture of [...open].reverse()) {
    await fixture.close(keepsFolders).catch((error) => errors.push(error));
  }
  if (errors.length > 0) throw errors[0];
}

after(async () => {
  await closeAll(hasAnyTestFailed).catch((error) => {
    // node:test prints the error of a file's own hook, but exits with 0.
    process.exitCode = 1;
    throw error;
  });
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => {
    wasSignalled = true;
    void closeAll(false).finally(() => process.exit(SIGNAL_BASE + constants.signals[signal]));
  });
}
