/** The libraries of a release. They count and scan. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { type Client, Driver, hex } from '../../../clients/conformance/runner/driver.ts';
import { get, increment, times } from '../../../clients/conformance/runner/script.ts';
import type { Fixture } from '../harness/fixture.ts';
import type { Site } from '../harness/site.ts';
import { IS_SHORT } from '../harness/size.ts';
import { Skipped } from '../harness/verdict.ts';
import { releaseOf, unpackRelease } from '../integration/released.ts';
import type { Load } from './load.ts';
import { PATIENCE_MS } from './placement.ts';

const COUNTERS = 36;
const REST_MS = 250;

type Languages = typeof import('../../../clients/conformance/runner/languages.ts');
type Shell = typeof import('../../../clients/conformance/runner/shell.ts');

/**
 * Builds the release's drivers with its own commands. The short size has only JavaScript's, and a
 * shallow clone has none.
 */
export async function releasedDrivers(fixture: Fixture, commit: string): Promise<Driver[]> {
  const [, main] = await unpackRelease(releaseOf(commit), fixture.folder).catch((error) => {
    if (!(error instanceof Skipped)) throw error;
    console.log(`The libraries of ${commit} are left out: ${error.message}`);
    return [];
  });
  if (main === undefined) return [];
  const load = (name: string) =>
    import(pathToFileURL(join(dirname(main), '../clients/conformance/runner', name)).href);
  const { LANGUAGES, folderOf }: Languages = await load('languages.ts');
  const { sh, BUILT }: Shell = await load('shell.ts');
  const languages = LANGUAGES.filter(({ name }) => name === 'js' || !IS_SHORT);
  mkdirSync(BUILT, { recursive: true });
  for (const language of languages) await sh(language.buildDrivers, folderOf(language));
  const all = languages.flatMap(({ drivers }) =>
    Object.entries(drivers).map((it) => new Driver(...it)),
  );
  fixture.defer(() => Promise.all(all.map((driver) => driver.stop())));
  return all;
}

export class ReleasedProgram {
  readonly counting: Promise<void>;
  readonly #name: string;
  readonly #client: Client;
  readonly #prefix: string;
  #rounds = 0;
  #isOver = false;

  private constructor(name: string, client: Client, prefix: string) {
    this.#prefix = prefix;
    this.#name = name;
    this.#client = client;
    this.counting = this.#count();
    this.counting.catch(() => {});
  }

  static async start(driver: Driver, site: Site, prefix = ''): Promise<ReleasedProgram> {
    const client = await driver.open(site.nodes.split(','), { timeoutMs: PATIENCE_MS });
    return new ReleasedProgram(driver.name, client, prefix);
  }

  async #count(): Promise<void> {
    for (; !this.#isOver; await sleep(REST_MS)) {
      const sums = await this.#client.pipeline(times(COUNTERS, (at) => increment(this.#keyOf(at))));
      assert.deepEqual(
        { [this.#name]: sums },
        { [this.#name]: Array(COUNTERS).fill(`${++this.#rounds}`) },
      );
    }
  }

  #keyOf(at: number): string {
    return `${this.#prefix}${this.#name} ${at}`;
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.counting;
  }

  /** Nothing writes any more, and the cluster has `keys` keys. */
  async check({ written }: Pick<Load, 'written'>, keys: number): Promise<string> {
    for (let at = 0; at < COUNTERS; at++)
      await this.#client.expect(get(this.#keyOf(at)), `${this.#rounds}`);
    const listed = new Set(await this.#client.must<string[]>({ op: 'scan' }));
    const missing = times(written, (at) => hex(`key:${at}`)).filter((key) => !listed.has(key));
    assert.deepEqual(
      { missing: missing.length, listed: listed.size },
      { missing: 0, listed: keys },
    );
    await this.#client.expect({ op: 'count' }, keys);
    return `${this.#name}: ${COUNTERS * this.#rounds} exact increments, and a scan of all ${keys} keys`;
  }
}
