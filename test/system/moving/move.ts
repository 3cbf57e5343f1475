/** Runs the steps of a move against a cluster, as the manual spells them. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Address, addressText } from '../../../src/client/address.ts';
import { Cluster, until } from '../harness/cluster.ts';
import { LAUNCHER, type Program } from '../harness/node-process.ts';
import { type CommandLine, type Ran, run } from '../harness/programs.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';

const PAGES = ['docs/migrate/from-redis.md', 'docs/operate/standby.md'];
const MANUAL = PAGES.map((path) =>
  readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8'),
).join('');
/** Clusters boot side by side. */
const TAKEN = new Set<number>();

export type Step = '--check' | '--follow' | '--compare' | '--cut-over' | '--reopen' | '--promote';

export interface Shape {
  readonly size: number;
  readonly groups: number;
  /** More flags of `kv serve`. */
  readonly flags?: readonly string[];
  readonly tls?: 'require';
  /** What the first nodes run, if not this version. */
  readonly programs?: readonly Program[];
}

/** What each step gets beyond the manual's line. */
export interface Extras {
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** The larger cluster, as the manual forms it. */
export function grownShape(size: number): Shape {
  const [, groups, tagPatterns] =
    /^\$ kv serve … --groups (\d+) --tag-patterns '(.*)'$/m.exec(MANUAL) ?? [];
  demand(tagPatterns !== undefined, 'the manual forms no cluster');
  return { size, groups: Number(groups), flags: ['--tag-patterns', tagPatterns] };
}

export const nodesOf = (cluster: Cluster): string =>
  cluster.ids.map((id) => addressText(cluster.address(id))).join(',');

export async function withCluster<Result>(
  parent: string,
  { groups, flags: more = [], programs, ...shape }: Shape,
  use: (cluster: Cluster) => Promise<Result>,
): Promise<Result> {
  const folder = mkdtempSync(join(parent, 'cluster-'));
  const own = ['--wal-dir', folder, '--groups', `${groups}`, ...more];
  const argsOf = (flags: readonly string[]) => ['serve', ...flags, ...own];
  const cluster = await Cluster.boot(
    { name: 'moving', folder, argsOf, taken: TAKEN, ...shape },
    false,
    programs,
  );
  return await use(cluster).finally(() => cluster.close());
}

export class Move implements Disposable {
  /** What all runs of the importer have said. */
  said = '';
  readonly #url: string;
  readonly #to: string;
  readonly #extras: Extras;
  #importer: ChildProcess | null = null;
  #ended: Promise<unknown[]> = Promise.resolve([]);

  /** `source` is a cluster, the address of a Redis, or a URL. */
  constructor(source: Cluster | Address | string, cluster: Cluster, extras: Extras = {}) {
    this.#extras = extras;
    if (source instanceof Cluster) this.#url = `apex://${nodesOf(source)}`;
    else this.#url = typeof source === 'string' ? source : `redis://${addressText(source)}`;
    this.#to = nodesOf(cluster);
  }

  try(step: Step, ...more: string[]): Promise<Ran> {
    return run([...this.#lineOf(step), ...more], { env: this.#extras.env ?? {} });
  }

  /** Demands status 0, and returns all output. */
  async step(step: Step): Promise<string> {
    const { status, stdout, stderr } = await this.try(step);
    assert.equal(status, 0, `${step}: ${stdout}${stderr}\nThe importer said:\n${this.said}`);
    return stdout + stderr;
  }

  /** Starts the importer, and waits until it has caught up. */
  async follow(patienceMs = PATIENCE_MS): Promise<void> {
    const [program, ...args] = this.#lineOf('--follow');
    const from = this.said.length;
    const env = { ...process.env, ...this.#extras.env };
    this.#importer = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#ended = once(this.#importer, 'close');
    for (const stream of [this.#importer.stdout!, this.#importer.stderr!]) {
      stream.setEncoding('utf8').on('data', (text) => {
        this.said += text;
      });
    }
    await this.untilSaid(/caught up/, from, patienceMs);
  }

  async untilSaid(pattern: RegExp, from = 0, patienceMs = PATIENCE_MS): Promise<void> {
    await until(`the importer says ${pattern}`, patienceMs, async () => {
      if (pattern.test(this.said.slice(from))) return true;
      demand(this.#importer!.exitCode === null, 'the importer has ended');
      return false;
    }).catch((error) => demand(false, `${error.message}\n${this.said.slice(-2000)}`));
  }

  get snapshots(): number {
    return this.said.match(/^copied /gm)?.length ?? 0;
  }

  async kill(): Promise<void> {
    demand(this.#importer!.exitCode === null, `the importer has ended:\n${this.said}`);
    this.#importer!.kill('SIGKILL');
    await this.#ended;
  }

  /** The importer's exit status, once it has ended by itself. */
  async ended(): Promise<unknown> {
    await until('the importer ends', PATIENCE_MS, async () => this.#importer!.exitCode !== null);
    return (await this.#ended)[0];
  }

  async cutOver(): Promise<void> {
    assert.match(await this.step('--cut-over'), /may change to it now/);
    assert.equal(await this.ended(), 0, this.said);
  }

  [Symbol.dispose](): void {
    this.#importer?.kill('SIGKILL');
  }

  #lineOf(step: Step): CommandLine {
    const old = this.#url.startsWith('apex') ? 'apex://old:7001' : 'redis://old:6379';
    const line = new RegExp(`^\\$ kv (import ${old} .*${step})$`, 'm').exec(MANUAL)?.[1];
    demand(line !== undefined, `the manual has no step ${step}`);
    const own = new Map([
      [old, this.#url],
      ['new:7001', this.#to],
    ]);
    return [
      LAUNCHER,
      ...line.split(' ').map((word) => own.get(word) ?? word),
      ...(this.#extras.flags ?? []),
    ];
  }
}
