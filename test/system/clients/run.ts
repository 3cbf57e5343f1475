/** What the stages of one run share: the options, real nodes, the drivers' builds and the tally. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Driver } from '../../../clients/conformance/runner/driver.ts';
import { folderOf, type Language } from '../../../clients/conformance/runner/languages.ts';
import { sh } from '../../../clients/conformance/runner/shell.ts';
import { addressText } from '../../../src/client/address.ts';
import { Cluster, type ClusterPlan } from '../harness/cluster.ts';
import type { Program } from '../harness/node-process.ts';

export interface RunOptions {
  readonly languages: readonly Language[];
  /** Only the scripts whose name contains this. */
  readonly script: string;
  /** Null: the stage's default. */
  readonly seconds: number | null;
  /** Rewrite the tables of the manual. */
  readonly writesDocs: boolean;
  /** The test server's checks have all their repetitions. */
  readonly isLong: boolean;
}

export class Run {
  readonly options: RunOptions;
  readonly folder = mkdtempSync(join(tmpdir(), 'apex-kv-clients-'));
  passed = 0;
  failed = 0;
  #cluster: Promise<Cluster> | null = null;
  #steady: Promise<Cluster> | null = null;
  #built: Promise<Language[]> | null = null;
  readonly #drivers: Driver[] = [];
  readonly #ports = new Set<number>();

  constructor(options: RunOptions) {
    this.options = options;
  }

  /** New nodes, which the caller closes. */
  boot(plan: Omit<ClusterPlan, 'folder'>, programs?: readonly Program[]): Promise<Cluster> {
    const own = { ...plan, folder: this.emptyFolder(), taken: this.#ports };
    return Cluster.boot(own, false, programs);
  }

  /** Stages kill its nodes, so they use it one after another. */
  cluster(): Promise<Cluster> {
    this.#cluster ??= this.boot({ name: 'clients' });
    return this.#cluster;
  }

  /** Of a lone node without TLS, which nobody kills. */
  async steadyAddress(): Promise<string> {
    this.#steady ??= this.boot({ name: 'steady', size: 1 });
    return addressText((await this.#steady).address(1));
  }

  async addresses(): Promise<string[]> {
    const cluster = await this.cluster();
    return cluster.ids.map((id) => addressText(cluster.address(id)));
  }

  emptyFolder(): string {
    return mkdtempSync(join(this.folder, 'in-'));
  }

  /** New processes for all languages, without those that fail to build. */
  async drivers(): Promise<Driver[]> {
    this.#built ??= this.#build();
    const entries = (await this.#built).flatMap(({ drivers }) => Object.entries(drivers));
    const drivers = entries.map((entry) => new Driver(...entry));
    this.#drivers.push(...drivers);
    return drivers;
  }

  async #build(): Promise<Language[]> {
    const built = new Set<Language>();
    const build = (language: Language) =>
      this.check(`${language.name}: build the drivers`, async () => {
        await sh(language.buildDrivers, folderOf(language));
        built.add(language);
      });
    await Promise.all(this.options.languages.map(build));
    return this.options.languages.filter((language) => built.has(language));
  }

  /** Counts and prints one check. It fails if `work` throws. */
  async check(name: string, work: () => Promise<unknown>): Promise<void> {
    const began = performance.now();
    try {
      await work();
      this.passed++;
      console.log(`ok    ${name} (${secondsSince(began)})`);
    } catch (error) {
      this.fail(name, (error as Error).message);
    }
  }

  fail(name: string, detail: string): void {
    this.failed++;
    console.log(`FAIL  ${name}\n${detail.trimEnd().replace(/^/gm, '      ')}`);
  }

  async close(): Promise<void> {
    await Promise.all(this.#drivers.map((driver) => driver.stop()));
    for (const booted of [this.#cluster, this.#steady]) {
      await (await booted?.catch(() => null))?.close();
    }
    if (this.failed > 0 && readdirSync(this.folder).length > 0)
      console.log(`The nodes' logs: ${this.folder}`);
    else rmSync(this.folder, { recursive: true });
  }
}

export const secondsSince = (began: number): string =>
  `${((performance.now() - began) / 1000).toFixed(1)} s`;

/** Works on the items in order, two at a time. */
export async function inPairs<T>(items: readonly T[], work: (item: T) => Promise<void>) {
  const left = items.values();
  const worker = async () => {
    for (const item of left) await work(item);
  };
  await Promise.all([worker(), worker()]);
}
