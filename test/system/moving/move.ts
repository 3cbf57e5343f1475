/** Runs the steps of a move against a cluster, as the manual spells them. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type Address, addressText } from '../../../src/client/address.ts';
import { Cluster, until } from '../harness/cluster.ts';
import type { ClusterOptions } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { type CommandLine, type Ran, run, Started } from '../harness/programs.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';

const PAGES = ['docs/migrate/from-redis.md', 'docs/operate/standby.md'];
const MANUAL = PAGES.map((path) =>
  readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8'),
).join('');

export type Step = '--check' | '--follow' | '--compare' | '--cut-over' | '--reopen' | '--promote';

export const LONE = { size: 1 };

export const inGroups = (groups: number, size = 3) => ({ size, flags: ['--groups', `${groups}`] });

/** What each step gets beyond the manual's line. */
export interface Extras {
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** The larger cluster, as the manual forms it. */
export function grownShape(size: number): ClusterOptions {
  const flags = /^\$ kv serve … (--groups .*)$/m.exec(MANUAL)?.[1];
  demand(flags !== undefined, 'the manual forms no cluster');
  return { size, flags: flags.split(' ') };
}

export class Move implements Disposable {
  readonly #url: string;
  readonly #to: string;
  readonly #extras: Extras;
  readonly #importers: Started[] = [];

  /** `source` is a cluster, the address of a Redis, or a URL. */
  constructor(source: Cluster | Address | string, cluster: Cluster, extras: Extras = {}) {
    this.#extras = extras;
    if (source instanceof Cluster) this.#url = `apex://${source.nodes()}`;
    else this.#url = typeof source === 'string' ? source : `redis://${addressText(source)}`;
    this.#to = cluster.nodes();
  }

  try(step: Step, ...more: string[]): Promise<Ran> {
    return run([...this.#lineOf(step), ...more], { env: this.#extras.env ?? {} });
  }

  /** Demands status 0, and returns all output. */
  async step(step: Step): Promise<string> {
    const { status, output } = await this.try(step);
    assert.equal(status, 0, `${step}: ${output}\nThe importer said:\n${this.said}`);
    return output;
  }

  /** What all runs of the importer have said. */
  get said(): string {
    return this.#importers.map(({ output }) => output).join('');
  }

  /** Its latest run. */
  get importer(): Started {
    return this.#importers.at(-1)!;
  }

  /** Starts the importer, and waits until it has caught up. */
  async follow(patienceMs = PATIENCE_MS, ...flags: string[]): Promise<void> {
    this.#importers.push(
      new Started([...this.#lineOf('--follow'), ...flags], { env: this.#extras.env ?? {} }),
    );
    await this.importer.untilSaid(/caught up/, 0, patienceMs);
  }

  get snapshots(): number {
    return this.said.match(/^copied /gm)?.length ?? 0;
  }

  /** The number of keys that the importer has copied again. A repair would hide a wrong replay from a test. */
  get repairs(): number {
    return this.said.match(/ differed from its copy/g)?.length ?? 0;
  }

  async kill(): Promise<void> {
    demand(this.importer.isRunning, `the importer has ended:\n${this.said}`);
    await this.importer.end('SIGKILL');
  }

  /** The importer's exit status, once it has ended by itself. */
  async ended(): Promise<unknown> {
    await until('the importer ends', PATIENCE_MS, async () => !this.importer.isRunning);
    return await this.importer.ended;
  }

  async cutOver(): Promise<void> {
    assert.match(await this.step('--cut-over'), /may change to it now/);
    assert.equal(await this.ended(), 0, this.said);
  }

  [Symbol.dispose](): void {
    this.#importers.at(-1)?.signal('SIGKILL');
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
