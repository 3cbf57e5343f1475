/** What the stages of one run share: the options, a real cluster, the drivers and the tally. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Driver } from '../../../clients/conformance/runner/driver.ts';
import { folderOf, type Language } from '../../../clients/conformance/runner/languages.ts';
import { sh } from '../../../clients/conformance/runner/shell.ts';
import { addressText } from '../../../src/client/address.ts';
import { Cluster } from '../harness/cluster.ts';

export interface RunOptions {
  readonly languages: readonly Language[];
  /** Only the scripts whose name contains this. */
  readonly script: string;
  /** Null: the stage's default. */
  readonly seconds: number | null;
  /** Rewrite the tables of the manual. */
  readonly writesDocs: boolean;
}

export class Run {
  readonly options: RunOptions;
  readonly folder = mkdtempSync(join(tmpdir(), 'apex-kv-clients-'));
  passed = 0;
  failed = 0;
  #cluster: Promise<Cluster> | null = null;
  readonly #drivers = new Map<Language, Driver[]>();

  constructor(options: RunOptions) {
    this.options = options;
  }

  cluster(): Promise<Cluster> {
    this.#cluster ??= Cluster.boot({ name: 'clients', folder: this.emptyFolder() }, false);
    return this.#cluster;
  }

  async addresses(): Promise<string[]> {
    const cluster = await this.cluster();
    return cluster.ids.map((id) => addressText(cluster.address(id)));
  }

  emptyFolder(): string {
    return mkdtempSync(join(this.folder, 'in-'));
  }

  /** The drivers of all languages, without those that fail to build. */
  async drivers(): Promise<Driver[]> {
    for (const language of this.options.languages.filter((one) => !this.#drivers.has(one))) {
      this.#drivers.set(language, []);
      await this.check(`${language.name}: start the drivers`, async () => {
        await sh(language.buildDrivers, folderOf(language));
        const drivers = Object.entries(language.drivers).map((entry) => new Driver(...entry));
        this.#drivers.set(language, drivers);
      });
    }
    return [...this.#drivers.values()].flat();
  }

  /** Counts and prints one check. It fails if `work` throws. */
  async check(name: string, work: () => Promise<unknown>): Promise<void> {
    const began = performance.now();
    try {
      await work();
      this.passed++;
      console.log(`ok    ${name} (${((performance.now() - began) / 1000).toFixed(1)} s)`);
    } catch (error) {
      this.fail(name, (error as Error).message);
    }
  }

  fail(name: string, detail: string): void {
    this.failed++;
    console.log(`FAIL  ${name}\n${detail.trimEnd().replace(/^/gm, '      ')}`);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#drivers.values()].flat().map((driver) => driver.stop()));
    await (await this.#cluster?.catch(() => null))?.close();
    if (this.failed > 0 && readdirSync(this.folder).length > 0)
      console.log(`The nodes' logs: ${this.folder}`);
    else rmSync(this.folder, { recursive: true });
  }
}

/** Works on the items in order, two at a time. */
export async function inPairs<T>(items: readonly T[], work: (item: T) => Promise<void>) {
  const left = items.values();
  const worker = async () => {
    for (const item of left) await work(item);
  };
  await Promise.all([worker(), worker()]);
}
